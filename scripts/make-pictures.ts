/** Takes the pictures of the docs from the demo. Run `npm run build` first, and then `npx tsx scripts/make-pictures.ts`. */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { launchChromium } from '../test/browser/chromium'

const browser = await launchChromium()
const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, reducedMotion: 'reduce' })
page.setDefaultTimeout(120_000)

async function withServer(args: readonly string[], visit: (url: string) => Promise<void>): Promise<void> {
  const server = spawn(process.execPath, ['bin/portolan.js', ...args, '--listen', '127.0.0.1:0'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  try {
    for await (const line of createInterface(server.stdout)) {
      const url = /http:\/\/[\d.:]+(\/#token=\S+)?/.exec(line)?.[0]
      if (url !== undefined) return await visit(url)
    }
    throw new Error(`portolan ${args[0]} ended before it printed its URL.`)
  } finally {
    server.kill('SIGINT')
  }
}

async function takePicture(name: string, ...selectors: string[]): Promise<void> {
  for (const selector of ['.top nav .badge', ...selectors]) await page.locator(selector).first().waitFor()
  await page.screenshot({ path: `docs/images/${name}.png` })
}

async function review(url: string): Promise<void> {
  await page.goto(url)
  await takePicture('overview', 'progress.remaining')
  await page.getByRole('link', { name: 'Start the review' }).press('Enter')
  for (;;) {
    const heading = await page.locator('article h2:focus').elementHandle()
    if ((await page.locator('.review-summary').count()) > 0) break
    const title = (await heading?.textContent()) ?? ''
    const isIntruder = title.startsWith('marketing/blog')
    if (isIntruder) await takePicture('inbox')
    // The connection that is blocked today stays blocked, so that the verdict is only about closing the cluster.
    await page.keyboard.press(isIntruder || title.startsWith('analytics/report') ? 'b' : 't')
    await heading?.waitForElementState('hidden')
  }
  await takePicture('review', '.file-changes')
  await page.goto(`${url}/access?workload=billing/ledger`)
  await takePicture('access', '.access-table tbody', '.change-list .badge')
}

try {
  await withServer(['ui', 'samples/demo'], async (url) => {
    await page.goto(url)
    await takePicture('declared-map', '.map .card')
  })
  await withServer(['demo', '--size', 'large'], async (url) => {
    await page.goto(`${url}/map`)
    await takePicture('large-map', '.map .card', '[aria-label=Incidents] :text("2 more")', '.bars button')
  })
  await withServer(['demo'], async (url) => {
    await review(url)
    await page.setViewportSize({ width: 1280, height: 1100 })
    await page.goto(`${url}/path?source=shop/Deployment/web&target=shop/svc/checkout&dport=80`)
    await takePicture('explain', '.chart')
  })
} finally {
  await browser.close()
}
