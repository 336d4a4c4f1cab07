import { Barrier, Etcd, Queue, Semaphore, Services, Topic } from 'etcd-ts'

const etcd = new Etcd('localhost:2379')

const servers = new Services(etcd.at('/web/'))
await servers.register('a', 'http://10.0.0.1') // in the service; lasts as long as its process
const found = await servers.discover() // in its clients
console.log(found.pick().value) // http://10.0.0.1

const mails = new Queue(etcd.at('/mails/'))
await mails.add('to Ada')
const task = await mails.take() // redelivered to another worker if this one dies
console.log(task.value) // to Ada
await task.done()

const news = new Topic(etcd.at('/news/'))
await news.publish('we are open')
for await (const { value } of news.read({ from: 1 })) {
  console.log(value) // we are open
  break
}

const permit = await new Semaphore(etcd.at('/downloads/'), 3).acquire() // at most three holders
await permit.revoke()

await new Barrier(etcd.at('/import/ready/'), 1).wait() // opens once that many processes are waiting

await etcd.close()
