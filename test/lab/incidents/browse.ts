/** Compares `portolan ui` in Chromium with the CLI, in the incident lab. */
import { once } from 'node:events'
import { get } from 'node:http'
import { expect, onTestFinished } from 'vitest'
import { launchChromium, visit } from '../../browser/chromium'
import { button, link, startServer, textOf } from '../../browser/steps'
import { run } from '../../cluster/kubeconfig'

/** No object shows either fault: the clients' addresses are in Secrets. */
const questions = [
  [['Error: getaddrinfo ENOTFOUND ledger-v1'], /ledger-v1/],
  [['expired/client', 'expired/vault'], /expired\/vault.*certificate/is],
] as const

export async function expectAnswersOfCli(kubeconfig: string): Promise<void> {
  const ui = await startServer('ui', '--kubeconfig', kubeconfig)
  onTestFinished(async () => void (await ui.stop()))
  const browser = await launchChromium()
  onTestFinished(() => browser.close())
  const { page, errors, requests } = await visit(browser, ui.pageUrl('/path'))
  for (const [words, hop] of questions) {
    const compare = async (): Promise<void> => {
      const { verdict } = JSON.parse((await run(['explain', ...words, '-o', 'json', '--kubeconfig', kubeconfig])).out)
      expect(verdict.causes[0].finding.code).toBe('check.logged-error')
      await page.getByLabel('Target or error text').fill(words.join(' '))
      await Promise.all([page.waitForResponse(/v1\/explain$/), button(page, 'Explain').click()])
      expect(await page.locator('.headline').textContent()).toBe(`${verdict.headline}.`)
    }
    await expect.poll(compare, { timeout: 170_000, interval: 2000 }).toBeUndefined()
    await textOf(page.locator('.chain [aria-current]')).toMatch(hop)
  }
  await link(page, /^Problems/).click()
  await textOf(page.getByRole('main')).toContain('calls ledger-v1')
  expect([errors, requests.filter((url) => url.includes('ENOTFOUND'))]).toEqual([[], []])

  const respondTo = async (headers: Record<string, string>) =>
    (await once(get(`${ui.url}/api/v1/checks`, { headers }), 'response'))[0].resume()
  expect((await respondTo({ host: 'rebound.example' })).statusCode).toBe(403)
  const { headers } = await respondTo({ origin: 'https://other.example' })
  expect([headers['access-control-allow-origin'], headers['cross-origin-resource-policy']]).toEqual([
    undefined,
    'same-origin',
  ])
}
