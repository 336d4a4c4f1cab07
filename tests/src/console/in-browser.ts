/**
 * Runs the web console in a real Chromium.
 *
 *     test('a key is changed', { skip: withoutBrowser }, async (t) => {
 *       const { page, server } = await openConsole(t, { path: '#/keys', language: 'zh-CN' })
 *       await page.getByRole('button', { name: '新建' }).click()
 *     })
 *
 * `openConsole` starts a member, or uses a running one, and opens its console in a new browser context. The test
 * fails at the end if the page logged an error or a warning, threw an exception, or sent a request to anything but
 * the members. Declare errors that the test provokes with `expect(/Failed to load resource/)`. To debug, take a
 * screenshot: `await page.screenshot({ path: '/tmp/page.png' })`.
 *
 * `page` is a Playwright page (https://playwright.dev/docs/api/class-page), which waits for elements automatically.
 * The browser is the one in CHROMIUM, or Debian's `chromium-headless-shell`, or else a full Chromium, which needs
 * over a second of extra CPU time per window. Without any, the tests are skipped.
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
  /** By default, a new member is started with the options in `server`. */
  readonly url?: string
  readonly server?: ServerOptions
  /** URLs of other members that the page may send requests to. */
  readonly others?: readonly string[]
  /** The part of the URL after `/ui/`. */
  readonly path?: string
  /** Default: `en`. */
  readonly language?: string
  /** Default: light. */
  readonly dark?: boolean
  /** The viewport width. Default: 1280. */
  readonly width?: number
  /** Default: 800. */
  readonly height?: number
  /** Further Playwright options. */
  readonly context?: BrowserContextOptions
}

export interface OpenConsole {
  readonly page: Page
  /** Undefined when the test has given a `url`. */
  readonly server: ServerProcess | undefined
  /** Allows an error that the test provokes. */
  readonly expect: (error: RegExp) => void
}

const program =
  process.env['CHROMIUM'] ??
  ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
    .map(findProgram)
    .find((path) => path !== undefined)

/** The `skip` option for tests that need the built console. */
export const withoutPages = existsSync(join(repositoryRoot, 'dist', 'console'))
  ? false
  : 'built without the console'

/** The `skip` option for tests that also need a browser. */
export const withoutBrowser = withoutPages || (skipWithout(program, 'chromium') ?? false)

/** Shared by the tests of a file. */
let browser: Promise<Browser> | undefined
after(async () => (await browser)?.close())

/** Generous, because the machine may be busy. */
const WAIT_MS = 90_000

function launch(): Promise<Browser> {
  return chromium.launch({
    executablePath: program!,
    timeout: WAIT_MS,
    args: [
      // Keep the browser off the network: no background requests, and no DNS. Names in .example stand for sites on the web.
      '--disable-background-networking',
      '--disable-component-update',
      '--host-resolver-rules=MAP *.example 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1',
      // A page is closed before V8's optimizing compilers have repaid their CPU time.
      '--js-flags=--no-turbofan --no-maglev',
    ],
  })
}

/**
 * Replaces the editor's text. With Playwright's `fill`, Chromium would copy the old text's colors into inline styles,
 * which the Content Security Policy rejects.
 */
export async function rewrite(editor: Locator, text: string): Promise<void> {
  // Until the editor has replaced it, the locator matches the read-only view of the value.
  await editor.and(editor.page().locator('[contenteditable=true]')).press('ControlOrMeta+a')
  await editor.press('Delete')
  await editor.page().keyboard.insertText(text)
}

/** Opens any page. Unlike `openConsole`, this intercepts no requests, which would bypass the CORS preflights. */
export async function openPage(scope: Scope, url: string): Promise<Page> {
  const page = await (await (browser ??= launch())).newPage()
  page.setDefaultTimeout(WAIT_MS)
  freeAfter(scope, () => page.close())
  await page.goto(url)
  return page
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
  // Chromium logs this whenever the page cancels a watch that is still connecting.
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
