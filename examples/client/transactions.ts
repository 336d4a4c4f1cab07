import { Etcd, json } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

const { succeeded, results } = await etcd.txn({
  if: [{ key: '/owner', exists: false }],
  do: [{ put: '/owner', value: 'ada' }, { delete: '/waiting/ada' }],
  else: [{ get: '/owner' }],
})
if (!succeeded) console.log(`it belongs to ${results[0].value}`)

const balances = etcd.at('/balances/', json<number>())
await balances.put('ada', 50)
await balances.transact(async (tx) => {
  const { value: ada = 0 } = await tx.get('ada')
  const { value: bob = 0 } = await tx.get('bob')
  if (ada < 20) throw new Error('insufficient funds') // aborts the transaction
  tx.put('ada', ada - 20)
  tx.put('bob', bob + 20)
})
console.log((await balances.list().all()).map(({ value }) => value)) // [ 30, 20 ]

await etcd.close()
