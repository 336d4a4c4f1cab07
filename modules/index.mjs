// What the `module` export condition selects. Vitest 2 resolves by it too, but then has Node load the file, next to the CommonJS that
// `etcd-ts/testing` uses. So `imports` in package.json tests the condition again. The default export is the whole module, as in CommonJS.
export * from '#index'
export * as default from '#index'
