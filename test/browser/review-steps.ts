/** Steps of the review in the browser. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Page } from 'playwright-core'
import { expect, onTestFinished } from 'vitest'
import { runWords } from '../support/run-words'
import { textOf } from './steps'

/** The scope and the input of the README's example. */
export const shop = ['-n', 'shop', '--flows', 'samples/review/flows.jsonl', '--from', 'samples/review/cluster.yaml']

/** Runs `policy review --web` until the test ends. */
export async function serveReview(words: readonly string[], stdin?: Buffer) {
  const child = spawn(process.execPath, ['bin/portolan.js', 'policy', 'review', '--web', ...words])
  const closed = once(child, 'close')
  const stop = async () => {
    child.kill('SIGINT')
    expect((await closed)[0]).toBe(0)
  }
  onTestFinished(stop)
  if (stdin !== undefined) child.stdin.end(stdin)
  const [line] = await Promise.race([once(child.stdout, 'data'), closed])
  const url = new URL(/http:\S+/.exec(String(line))?.[0] ?? '')
  return { url, review: `${url.origin}/review${url.hash}`, token: url.hash.replace('#token=', ''), stop }
}

export const progress = (page: Page) => textOf(page.locator('.inbox-bar [role=status]'))
export const item = (page: Page) => page.getByRole('article', { name: 'Question' })
export const answer = (page: Page, label: RegExp) => item(page).locator('.choice', { hasText: label })
export const rows = (page: Page) => item(page).locator('tbody tr:not(.row-details, .client-heading)')
export const summary = (page: Page) => page.getByRole('article', { name: 'Summary' })

/** Presses one key for each question, until the summary shows. By default, it takes the proposal or else the first answer. Returns the number of keys. */
export async function answerAll(
  page: Page,
  keyOf: (title: string) => string | undefined = () => undefined,
): Promise<number> {
  for (let keys = 0; ; keys++) {
    // A screen takes the focus once its keys work.
    const heading = await page.locator('article h2:focus').elementHandle()
    if ((await summary(page).count()) > 0) return keys
    const hasProposal = (await item(page).locator('.choice.suggested').count()) > 0
    await page.keyboard.press(keyOf(await heading.textContent()) ?? (hasProposal ? 't' : '1'))
    await heading.waitForElementState('hidden')
  }
}

/** Runs printed `portolan` commands, with the words that a shell gives them. The last must be READY. */
export async function runCommands(commands: readonly string[]): Promise<void> {
  const codes = []
  for (const command of commands) {
    const words = execFileSync('sh', ['-c', `printf '%s\\0' ${command}`], { encoding: 'utf8' }).split('\0')
    codes.push((await runWords(words.slice(1, -1))).code)
  }
  expect(codes.at(-1)).toBe(0)
}
