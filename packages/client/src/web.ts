/** The entry point for browsers: `etcd-ts/web` and `@etcd-ts/client/web`. */
export * from './exports.ts'
// `etcd-ts/diagnostics` is built for Node, so browsers get these names here.
export * from './diagnostics/index.ts'
export { Client, type ClientOptions } from './web/client.ts'
export { Etcd, type EtcdOptions } from './web/etcd.ts'
