/** The web UI in headless Chromium with software rendering, served by a real broker on the embedded database. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import type { NetworkMap } from '#query/map/network-map'
import { type BrokerProcess, startProcess } from '../test/broker/broker-process'
import { chromiumPath, launchChromium, visit } from '../test/browser/chromium'
import { benchLargeDemo } from './bench-large-demo'
import { applicationManifests, connectionCount, fillDatabase, podManifests, putCallers, putMapEdges } from './big-map'

type Row = readonly string[]
type MapRound = Readonly<Record<'firstMapMs' | 'stepMs' | 'kilobytes' | 'framesPerSecond' | 'megabytes', number>>

type Steps = Pick<MapRound, 'firstMapMs' | 'stepMs'> & { readonly bytes: number }

const viewport = { width: 1280, height: 800 }
const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN
const nextFrame = 'await new Promise(requestAnimationFrame);'

export async function benchWeb(
  rounds: number,
  directory: string,
  say: (message: string) => void,
): Promise<readonly Row[]> {
  if (chromiumPath === undefined) {
    say('skipping the web UI rows: Chromium is not on PATH')
    return []
  }
  say('storing 3,000 workloads and 10,000 edges …')
  let broker = await startWith(directory, putMapEdges)
  const browser = await launchChromium()
  try {
    const map = await broker.read<NetworkMap>('/api/v1/map')
    const ours: MapRound[] = []
    for (let round = 1; round <= rounds; round++) {
      say(`web map, round ${round} of ${rounds} …`)
      ours.push(await measureMap(browser, broker.url))
    }
    await broker.end('SIGTERM')
    broker = await startWith(directory, putCallers)
    const editMs = await measureEdits(browser, broker.url)
    const declared: Steps[] = []
    for (let round = 1; round <= rounds; round++) declared.push(await measureDeclared(browser, directory))
    const ofDeclared = (name: keyof Steps): number => Math.round(median(declared.map((round) => round[name])))
    const of = (name: keyof MapRound): number => Math.round(median(ours.map((round) => round[name])))
    const size = `${map.nodes.length} workloads, ${map.edges.length} edges`
    return [
      [`first readable view (${size})`, `${of('firstMapMs')} ms`, '', '', '2000 ms', ''],
      ['step into a namespace', `${of('stepMs')} ms`, '', '', '500 ms', ''],
      ['first view of the same edges, declared in manifests', `${ofDeclared('firstMapMs')} ms`, '', '', '2000 ms', ''],
      ['step into a namespace of the declared map', `${ofDeclared('stepMs')} ms`, '', '', '500 ms', ''],
      ['pan and zoom, inside a namespace', `${of('framesPerSecond')} frames/s`, '', '', '30 frames/s', ''],
      [`policy edit to denied flows, ${connectionCount} connections`, `${Math.round(editMs)} ms`, '', '', '200 ms', ''],
      ['first load, compressed, without API responses', `${of('kilobytes')} kB`, '', '', '400 kB', ''],
      ['page memory (peak RSS of the renderer)', `${of('megabytes')} MB`, '', '', '400 MB', ''],
      ...(await benchLargeDemo(browser, rounds, say)),
    ]
  } finally {
    await browser.close()
    await broker.end('SIGTERM')
  }
}

/** Adds to the database, then starts the built broker on it. */
async function startWith(directory: string, put: typeof putMapEdges): Promise<BrokerProcess> {
  const [data, pods] = [join(directory, 'web-data'), join(directory, 'web-pods.json')]
  await fillDatabase(data, put)
  writeFileSync(pods, podManifests())
  return startProcess(['--data', data, '--from', pods])
}

/** Each round has a new server, so the first view includes resolving and checking the dependencies. */
async function measureDeclared(browser: Browser, directory: string): Promise<Steps> {
  const file = join(directory, 'web-application.json')
  writeFileSync(file, applicationManifests())
  const server = spawn(process.execPath, ['bin/portolan.js', 'ui', '--from', file, '--listen', '127.0.0.1:0'])
  try {
    const [banner] = await once(server.stdout, 'data', { signal: AbortSignal.timeout(120_000) })
    const { page } = await visit(browser, /http:\S+/.exec(String(banner))?.[0] ?? '', { viewport })
    const steps = await measureSteps(page)
    await page.close()
    return steps
  } finally {
    server.kill()
  }
}

async function measureMap(browser: Browser, url: string): Promise<MapRound> {
  const { page } = await visit(browser, `${url}/map`, { viewport })
  const { bytes, ...steps } = await measureSteps(page)
  await page.locator('.bars button').first().waitFor()
  const framesPerSecond = await panAndZoom(page)
  const megabytes = await rendererMegabytes(browser)
  await page.close()
  return { ...steps, kilobytes: bytes / 1000, framesPerSecond, megabytes }
}

/** From navigation with an empty cache to the painted map, including the server's work. */
async function measureSteps(page: Page): Promise<Steps> {
  const firstMapMs = await page.evaluate<number>(
    `(async () => { while (!document.querySelector('.card, .matrix')) { ${nextFrame} } ${nextFrame} return performance.now() })()`,
  )
  const bytes = await page.evaluate<number>(
    `performance.getEntries().filter((entry) => !entry.name.includes('/api/')).reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)`,
  )
  const stepMs = await page.evaluate<number>(`(async () => {
    const start = performance.now()
    document.querySelector('[aria-label^="team-42,"]').click()
    while (!document.querySelector('.card')) { ${nextFrame} }
    ${nextFrame}
    return performance.now() - start
  })()`)
  return { firstMapMs, stepMs, bytes }
}

/** Sends one input event per frame. Returns the frame rate of the slower gesture. */
function panAndZoom(page: Page): Promise<number> {
  return page.evaluate<number>(`(async () => {
    const frame = document.querySelector('.frame')
    const send = (Type, name, more) => frame.dispatchEvent(new Type(name, { bubbles: true, cancelable: true, view: window, clientX: 700, clientY: 400, ...more }))
    const rate = async (step) => {
      const start = performance.now()
      const seen = new Set()
      for (let index = 0; index < 90; index++) { step(index); ${nextFrame} seen.add(frame.firstChild.style.transform) }
      if (seen.size < 45) throw new Error('the map did not move')
      return 90000 / (performance.now() - start)
    }
    const zoom = await rate((index) => send(WheelEvent, 'wheel', { deltaY: index < 60 ? -12 : 12 }))
    send(MouseEvent, 'mousedown')
    const pan = await rate((index) => send(MouseEvent, 'mousemove', { clientX: 700 - 4 * index, clientY: 400 + 2 * index }))
    send(MouseEvent, 'mouseup')
    return Math.min(zoom, pan)
  })()`)
}

async function rendererMegabytes(browser: Browser): Promise<number> {
  if (process.platform !== 'linux') return Number.NaN
  const { processInfo } = await (await browser.newBrowserCDPSession()).send('SystemInfo.getProcessInfo')
  const peakOf = (pid: number): number =>
    Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
  return Math.max(...processInfo.filter(({ type }) => type === 'renderer').map(({ id }) => peakOf(id)))
}

/** Removes rules one by one from a policy with one rule per calling namespace. */
async function measureEdits(browser: Browser, url: string): Promise<number> {
  const rules = Array.from(
    { length: 100 },
    (_, team) => `    - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: team-${team}}}}]\n`,
  )
  const yaml = `apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: app, namespace: team-0}\nspec:\n  podSelector: {matchLabels: {app: app-0}}\n  ingress:\n${rules.join('')}`
  const { page } = await visit(browser, `${url}/policy?target=team-0/Deployment/app-0`, { viewport })
  await page.locator('.summary').waitFor()
  await page.locator('.cm-content').press('ControlOrMeta+a')
  await page.keyboard.insertText(yaml)
  await page.getByText('All pods in team-0', { exact: true }).waitFor()
  await page.locator('[aria-busy=false] .summary').waitFor()
  const times: number[] = []
  for (let edit = 0; edit < 9; edit++) {
    times.push(
      await page.evaluate<number>(`(async () => {
      const summary = () => document.querySelector('.summary h2').textContent
      const [before, start] = [summary(), performance.now()]
      document.querySelector('[aria-label^="Remove ingress"]').click()
      while (summary() === before) { ${nextFrame} }
      return performance.now() - start
    })()`),
    )
  }
  return median(times)
}
