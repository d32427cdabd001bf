/** Drives the Chromium on PATH, and records errors, CSP violations and requests. */
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'

/** The headless shell has the same engine, and opens a page without building a browser window around it. */
const programs = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']

export const chromiumPath = (process.env.PATH ?? '')
  .split(delimiter)
  .flatMap((directory) => programs.map((name) => join(directory, name)))
  .find((path) => existsSync(path))

export function launchChromium(): Promise<Browser> {
  if (chromiumPath === undefined) throw new Error('Chromium is not on PATH. Install the chromium package.')
  return chromium.launch({
    executablePath: chromiumPath,
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  })
}

export type Visit = { readonly page: Page; readonly errors: readonly string[]; readonly requests: readonly string[] }

export async function visit(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Visit> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, reducedMotion: 'reduce', ...options })
  const errors: string[] = []
  const requests: string[] = []
  page.setDefaultTimeout(45_000)
  page.on('pageerror', (error) => errors.push(error.message))
  page.on('console', (message) => {
    // The page itself reports HTTP errors.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) errors.push(message.text())
  })
  page.on('request', (request) => requests.push(request.url()))
  await page.goto(url)
  return { page, errors, requests }
}
