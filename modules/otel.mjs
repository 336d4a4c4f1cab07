// See index.mjs.
export * from '#otel'
export * as default from '#otel'
