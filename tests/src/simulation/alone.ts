import type { SupervisorPorts } from '@etcd-ts/server'

const nobody = (): never => {
  throw new Error('a cluster of one member has nobody to talk to')
}

/** The network of a member without peers. */
export const alone: Pick<
  SupervisorPorts,
  'connect' | 'frontend' | 'importBackend' | 'openTransport' | 'peerHttp' | 'removed'
> = {
  connect: nobody,
  frontend: { serve() {}, servePeers() {}, drain: () => Promise.resolve(), close() {} },
  importBackend: nobody,
  openTransport: () => ({
    addPeer: nobody,
    addRemote: nobody,
    updatePeer: nobody,
    removePeer: nobody,
    removeAllPeers: nobody,
    send: nobody,
    sendSnapshot: nobody,
    activeSinceMs: () => undefined,
    foreignPeers: () => [],
    isCongested: () => false,
    largeReads: 0,
    postedProposal: () => undefined,
    handle: () => false,
    stop: () => Promise.resolve(),
  }),
  peerHttp: { request: nobody },
  removed: nobody,
}
