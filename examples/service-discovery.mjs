// Service discovery: instances register, and clients see them join and leave.
// Run a member (npm start), then: node examples/service-discovery.mjs
import { Etcd, Services } from 'etcd-ts'

const etcd = new Etcd(process.env.ENDPOINT ?? 'localhost:2379')

const web = new Services(etcd.at('services/web/'))
// Each instance registers itself. If it dies, its address expires after two seconds.
const web1 = await web.register('web1', '10.0.0.1:80', { ttl: 2 })
const web2 = await web.register('web2', '10.0.0.2:80', { ttl: 2 })

const { services } = await web.discover()
const changes = services.changes()
console.log([...services.values()])
await web2.deregister()
await changes.next()
console.log([...services.values()])

await web1.deregister()
await etcd.close()
