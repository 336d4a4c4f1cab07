// Preloaded in every test process. The reporter receives its events asynchronously, so without this pause a test that never yields
// would time out before its name had been logged.
import { beforeEach } from 'node:test'

// Captured now, because a test may mock the timers.
const yieldToEventLoop = setImmediate
beforeEach(() => new Promise((resolve) => yieldToEventLoop(resolve)))
