import { Etcd } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

const leadership = await etcd.campaign('/leader', 'http://10.0.0.1') // waits until we lead
await etcd.put('/plan', 'expand', { holding: leadership }) // refused if we no longer lead
await leadership.proclaim('http://10.0.0.2') // we have moved

// In any other program:
for await (const { value } of etcd.leaders('/leader')) {
  console.log(value) // http://10.0.0.2
  break
}

await leadership.resign()
await etcd.close()
