/**
 * The web console in a real Chromium.
 *
 *     test('a key is changed', { skip: withoutBrowser }, async (t) => {
 *       const { page, server } = await openConsole(t, { path: '#/keys', language: 'zh-CN' })
 *       await page.getByRole('button', { name: '新建' }).click()
 *     })
 *
 * `openConsole` starts a member (or takes a running one), and opens its console in a window of its own. The test fails at its end if
 * the page has logged an error or a warning, if a script has failed, or if the page wanted anything from another place than the
 * members; where the test causes errors itself, it names them: `console.expect(/Failed to load resource/)`. A picture helps to see
 * what is wrong: `await page.screenshot({ path: '/tmp/page.png' })`.
 *
 * `page` is Playwright's (https://playwright.dev/docs/api/class-page), which waits by itself until what it is to click is there.
 * Chromium is that of the system: the one that CHROMIUM names, or Debian's `chromium-headless-shell`, or else the whole browser, which
 * takes more than a second of CPU time for the frame of each window. Without one, the tests are skipped.
 */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { after } from 'node:test'
import {
  findProgram,
  freeAfter,
  repositoryRoot,
  type Scope,
  ServerProcess,
  type ServerOptions,
  skipWithout,
} from '@etcd-ts/testkit'
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from 'playwright-core'

export interface ConsoleOptions {
  /** Default: a member of its own, started with `server`. */
  readonly url?: string
  readonly server?: ServerOptions
  /** Members that the page may call beside the one that it comes from, as URLs. */
  readonly others?: readonly string[]
  /** What follows `/ui/`. */
  readonly path?: string
  /** Default: `en`. */
  readonly language?: string
  /** Default: light. */
  readonly dark?: boolean
  /** Of the window. Default: 1280. */
  readonly width?: number
  /** Default: 800. */
  readonly height?: number
  /** What else Playwright knows of a window. */
  readonly context?: BrowserContextOptions
}

export interface OpenConsole {
  readonly page: Page
  /** Undefined when the test has given a `url`. */
  readonly server: ServerProcess | undefined
  /** Takes errors out that the test causes itself. */
  readonly expect: (error: RegExp) => void
}

const program =
  process.env['CHROMIUM'] ??
  ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
    .map(findProgram)
    .find((path) => path !== undefined)

/** The option `skip` of tests that need the console's pages. */
export const withoutPages = existsSync(join(repositoryRoot, 'dist', 'console'))
  ? false
  : 'built without the console'

/** The option `skip` of tests that need the browser, too. */
export const withoutBrowser = withoutPages || (skipWithout(program, 'chromium') ?? false)

/** One for the tests of a file. */
let browser: Promise<Browser> | undefined
after(async () => (await browser)?.close())

/** For a busy machine. */
const WAIT_MS = 90_000

function launch(): Promise<Browser> {
  return chromium.launch({
    executablePath: program!,
    timeout: WAIT_MS,
    args: [
      // The browser itself has nothing to ask anybody, and names lead nowhere.
      '--disable-background-networking',
      '--disable-component-update',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1',
    ],
  })
}

/**
 * Writes a text in the place of the editor's. Playwright's `fill` would have Chromium give it the colours of the old text, as
 * styles that the page refuses.
 */
export async function rewrite(editor: Locator, text: string): Promise<void> {
  await editor.press('ControlOrMeta+a')
  await editor.press('Delete')
  await editor.page().keyboard.insertText(text)
}

/** Opens the console, and waits until the page is loaded. */
export async function openConsole(scope: Scope, options: ConsoleOptions = {}): Promise<OpenConsole> {
  const { path = '', language = 'en', dark = false, width = 1280, height = 800 } = options
  const server = options.url === undefined ? await ServerProcess.start(scope, options.server) : undefined
  const url = options.url ?? server!.clientUrl
  const context = await (
    await (browser ??= launch())
  ).newContext({
    locale: language,
    colorScheme: dark ? 'dark' : 'light',
    viewport: { width, height },
    ...options.context,
  })
  context.setDefaultTimeout(WAIT_MS)
  const faults: string[] = []
  // Chromium always says so of a watch that is still being opened when the page no longer needs it.
  const expected = [/WebSocket is closed before the connection is established/]
  freeAfter(scope, async () => {
    await context.close()
    const unexpected = faults.filter((fault) => !expected.some((error) => error.test(fault)))
    assert.deepEqual(unexpected, [], 'faults of the page')
  })
  const allowed = [url, ...(options.others ?? [])].map((member) => new URL(member).host)
  const check = (target: string): boolean => {
    const { protocol, host } = new URL(target)
    const isAllowed = protocol === 'data:' || protocol === 'blob:' || allowed.includes(host)
    if (!isAllowed) faults.push(`the page asks for ${target}`)
    return isAllowed
  }
  await context.route(
    () => true,
    (route, request) => (check(request.url()) ? route.continue() : route.abort()),
  )
  const page = await context.newPage()
  page.on('websocket', (socket) => void check(socket.url()))
  page.on('pageerror', (error) => faults.push(String(error)))
  page.on('console', (message) => {
    if (['error', 'warning'].includes(message.type())) faults.push(message.text())
  })
  await page.goto(`${url}/ui/${path}`)
  return { page, server, expect: (error) => void expected.push(error) }
}
