// See index.mjs.
export * from '#diagnostics'
export * as default from '#diagnostics'
