export { connectTo, withLookup } from './connect.ts'
export { lookupHost } from './lookup-host.ts'
export { lookupNames, lookupServices } from './queries.ts'
