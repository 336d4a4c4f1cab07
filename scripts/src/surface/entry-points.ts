/** The modules from which scripts/package.mjs builds the entry points. `etcd-ts/testing` is `etcd-ts/server`. */
export * as main from '@etcd-ts/client'
export * as diagnostics from '@etcd-ts/client/diagnostics'
export * as otel from '@etcd-ts/client/otel'
export * as web from '@etcd-ts/client/web'
export * as server from '../../../packages/server/dist/member/embedded/index.js'
