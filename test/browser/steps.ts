/** Steps that browser tests share. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import axe from 'axe-core'
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core'
import { afterAll, test as anyTest, beforeAll, expect, onTestFinished } from 'vitest'
import { buildProgram } from '../broker/broker-process'
import { chromiumPath, launchChromium, visit } from './chromium'

export const test = anyTest.skipIf(chromiumPath === undefined)
export const patiently = { timeout: 45_000 }

/** Returns a function that opens a page. The test fails if the page logs an error or requests another origin. */
export function withBrowser() {
  let browser: Browser
  beforeAll(async () => {
    buildProgram()
    browser = await launchChromium()
  })
  afterAll(() => browser?.close())
  return async (url: string, options?: BrowserContextOptions) => {
    const opened = await visit(browser, url, options)
    onTestFinished(async () => {
      await opened.page.close()
      expect(opened.errors).toEqual([])
      expect(opened.requests.filter((one) => new URL(one).origin !== new URL(url).origin)).toEqual([])
    })
    return opened
  }
}

/** Runs `portolan ARGS` on a free port until it prints its URL. */
export async function startServer(...args: string[]) {
  const child = spawn(process.execPath, ['bin/portolan.js', ...args, '--listen', '127.0.0.1:0'])
  const closed = once(child, 'close')
  process.once('exit', () => child.kill())
  let [out, err] = ['', '']
  child.stderr.on('data', (chunk) => {
    err += chunk
  })
  const url = await new Promise<string>((resolve, reject) => {
    child.stdout.on('data', (chunk) => {
      out += chunk
      const found = /http:\/\/[\d.:]+/.exec(out)?.[0]
      if (found !== undefined) resolve(found)
    })
    void closed.then(() => reject(new Error(`portolan ${args[0]} exited: ${err}`)))
  })
  const stop = async () => {
    child.kill('SIGINT')
    return (await closed)[0]
  }
  const token = /#token=(\S+)/.exec(out)?.[1]
  return {
    url,
    stop,
    output: () => out + err,
    /** The URL of a page of `portolan ui`, with the token that it has printed. */
    pageUrl: (path = '/') => `${url}${path}#token=${token}`,
    get: (path: string) => fetch(`${url}${path}`, { headers: { authorization: `Bearer ${token}` } }),
  }
}

export const button = (scope: Page | Locator, name: string | RegExp) => scope.getByRole('button', { name, exact: true })
export const link = (scope: Page | Locator, name: string) => scope.getByRole('link', { name, exact: true })
export const details = (page: Page) => page.getByRole('complementary')
export const textOf = (locator: Locator) =>
  expect.poll(async () => (await locator.allInnerTexts()).join('\n'), patiently)
export const edgesOf = (page: Page) => expect.poll(() => page.locator('.pill title').allTextContents(), patiently)

export async function downloaded(page: Page, name: string) {
  const [download] = await Promise.all([page.waitForEvent('download'), button(page, name).click()])
  return readFileSync(await download.path())
}

async function violationsOf(page: Page, isWanted: (result: axe.Result) => boolean) {
  await page.evaluate(axe.source)
  const violations = await page.evaluate<axe.Result[]>(
    `axe.run({ resultTypes: ['violations'] }).then((result) => result.violations)`,
  )
  return violations.filter(isWanted).flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html.slice(0, 120)}`))
}

export const allViolations = (page: Page) => violationsOf(page, () => true)
export const seriousViolations = (page: Page) =>
  violationsOf(page, ({ impact }) => impact === 'serious' || impact === 'critical')
