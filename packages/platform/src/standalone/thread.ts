/** The source text of every worker thread in a standalone executable. `Assets.startThread` passes the arguments. */
import { Assets } from './assets.ts'

const [script, addonPaths] = process.argv.splice(-2) as [string, string]
Assets.install(JSON.parse(addonPaths) as Record<string, string>).load(script)
