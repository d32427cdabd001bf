/** Time from starting `kubectl apply` to the first packet that the new policy allows, on a node installed from the chart. */
import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { whyUnavailable } from '../test/lab/binaries'
import { installChart } from '../test/lab/chart'
import { type Lab, startLab } from '../test/lab/lab'
import { boundPolicy, optIn, trafficObject, waitForEnforcing } from '../test/lab/policy-objects'
import { type Row, skippedRow } from './print-rows'

const pods = 100
const firstPort = 10_000

export async function benchEnforcement(samples: number, say: (line: string) => void): Promise<readonly Row[]> {
  const reason = whyUnavailable()
  if (reason !== undefined) return [skippedRow('enforcement', reason)]
  say(`applying ${samples} policy changes to ${pods} pods …`)
  const lab = await startLab({ nodes: [{ name: 'node' }] })
  try {
    const { enforced, applied } = await measure(lab, samples)
    return [50, 99].map((rank): Row => {
      const [ours, base] = [percentile(enforced, rank), percentile(applied, rank)]
      const title = `kubectl apply to enforced on ${pods} pods, p${rank}, against kubectl apply alone`
      return [
        title,
        `${ours.toFixed(0)} ms`,
        `${base.toFixed(0)} ms`,
        (ours / base).toFixed(2),
        rank === 99 ? '500 ms' : '',
        '',
      ]
    })
  } finally {
    await lab.stop()
  }
}

async function measure(lab: Lab, samples: number): Promise<{ enforced: number[]; applied: number[] }> {
  await installChart(lab, { agent: { capture: { enabled: false } }, enforcement: { enabled: true } })
  await lab.apply(boundPolicy('web', 1))
  for (let index = 1; index < pods; index++) await lab.addPod({ name: `web-${index}`, annotations: optIn('web') })
  // The agent publishes to this pod last.
  const target = await lab.addPod({ name: 'web-last', annotations: optIn('web') })
  await waitForEnforcing(lab, 'web')
  const receive = `for (let i = 0; i < ${samples}; i++)
    dgram.createSocket('udp4').bind(${firstPort} + i).once('message', () => console.log(i))
    setTimeout(console.log, 2000)`
  const send = `const socket = dgram.createSocket('udp4'); let port = 1
    process.stdin.on('data', (line) => { port = Number(line) })
    setInterval(() => socket.send('x', port, '${target.ip}'), 2)`
  const sender = lab.hub.spawn([process.execPath, '-e', send])
  const arrivals = target.spawn([process.execPath, '-e', receive]).child.stdout as Readable
  const nextArrival = (): Promise<unknown> => once(arrivals, 'data', { signal: AbortSignal.timeout(30_000) })
  await nextArrival()

  const enforced: number[] = []
  const applied: number[] = []
  for (let port = firstPort; port < firstPort + samples; port++) {
    sender.child.stdin?.write(`${port}\n`)
    const rules = [
      { name: 'probe', action: 'Allow', match: { protocols: ['UDP'], destinationPorts: [{ from: port }] } },
    ]
    const start = performance.now()
    await Promise.all([
      nextArrival().then(() => enforced.push(performance.now() - start)),
      lab
        .apply(JSON.stringify(trafficObject('TrafficPolicy', 'web', { rules })))
        .then(() => applied.push(performance.now() - start)),
    ])
  }
  return { enforced, applied }
}

function percentile(values: readonly number[], rank: number): number {
  return values.toSorted((a, b) => a - b)[Math.ceil((values.length * rank) / 100) - 1] ?? Number.NaN
}
