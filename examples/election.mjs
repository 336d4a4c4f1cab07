// Leader election: when the leader resigns or dies, the next candidate in the queue takes over.
// Run a member (npm start), then: node examples/election.mjs
import { Etcd } from 'etcd-ts'

const etcd = new Etcd(process.env.ENDPOINT ?? 'localhost:2379')

const north = await etcd.campaign('leader', 'north')
const candidate = etcd.campaign('leader', 'south') // resolves once elected

// Any client can observe the current leader.
for await (const { value } of etcd.leaders('leader')) {
  console.log(`${value} leads, and resigns`)
  if (value === 'south') break
  await north.resign()
}

const south = await candidate
await south.resign()
await etcd.close()
