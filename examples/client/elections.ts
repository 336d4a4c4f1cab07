import { Etcd } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

const leadership = await etcd.campaign('/leader', 'http://10.0.0.1') // resolves once elected
await etcd.put('/plan', 'expand', { holding: leadership }) // rejected if the leadership is lost
await leadership.proclaim('http://10.0.0.2') // publishes a new value

// In any other process:
for await (const { value } of etcd.leaders('/leader')) {
  console.log(value) // http://10.0.0.2
  break
}

await leadership.resign()
await etcd.close()
