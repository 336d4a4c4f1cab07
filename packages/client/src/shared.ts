// The entry points that are published in one bundle. With a copy each, the diagnostics would not recognize the client's errors.
export * as diagnostics from './diagnostics/index.ts'
export * as index from './index.ts'
