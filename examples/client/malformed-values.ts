import { Etcd, everything, type InvalidValueError, json } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

const limits = etcd.at('/limits/', json<number>())
await limits.put('ada', 5)
await etcd.put('/limits/bob', 'plenty') // not JSON

function onInvalid({ fullKey }: InvalidValueError): void {
  console.log('skipped', fullKey) // skipped /limits/bob
}
const live = await limits.live(everything, { onInvalid })
console.log(live.get('ada'), live.has('bob')) // 5 false

await etcd.close()
