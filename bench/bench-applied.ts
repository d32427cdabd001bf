/** Measures the review of the applied policies in the lab: what it costs a broker. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { WantedEvent } from '#wire/applied-record'
import { clientOf } from '../test/broker/broker-client'
import { type Lab, startLab } from '../test/lab/lab'
import { cpuMsOf, startBroker } from './bench-broker'
import { type Row, skippedRow } from './print-rows'
import { createCluster, flowsOf, podOf, report, reportPods } from './team-cluster'

const tickMs = 5000
const ticks = { warmUp: 6, steady: 24 }
const floodMs = 60_000

type Contender = Awaited<ReturnType<typeof startBroker>> & ReturnType<typeof clientOf>

const guarantees = 20

/**
 * Two brokers watch one changing cluster and get the same flows, with ten blocked connections. Only one is polled for Events.
 * If PORTOLAN_BENCH_BASELINE names a built checkout of another version, its broker runs beside them, and is polled too.
 */
export async function benchAppliedCost(
  count: number,
  directory: string,
  say: (text: string) => void,
): Promise<readonly Row[]> {
  const title = `the review of the applied policies, ${count} workloads`
  if (process.getuid?.() !== 0) return [skippedRow(title, 'the lab needs root')]
  const lab = await startLab({ controllers: false, apiServerFlags: ['--disable-admission-plugins=ServiceAccount'] })
  const brokers: Contender[] = []
  const stopping = new AbortController()
  async function start(name: string, checkout = '.'): Promise<Contender> {
    const flags = ['--data', join(directory, name), '--watch-cluster', '--kubeconfig', lab.kubeconfig]
    const broker = await startBroker(flags, join(checkout, 'bin/portolan.js'))
    const contender = { ...broker, ...clientOf({ url: `http://127.0.0.1:${broker.port}` }) }
    brokers.push(contender)
    return contender
  }
  try {
    say(`creating ${count} workloads, each with a pod, a Service and a policy, and ${guarantees} guarantees …`)
    const numbers = Array.from({ length: count }, (_, number) => number)
    await createCluster(lab, numbers, guarantees)
    const [reviewing, plain] = [await start('reviewing'), await start('plain')]
    const checkout = process.env.PORTOLAN_BENCH_BASELINE
    const baseline = checkout ? await start('baseline', checkout) : undefined
    await Promise.all(brokers.map((broker) => reportPods(broker, numbers)))
    say('sending flows …')
    const polling = pollEvents(lab, baseline ? [reviewing, baseline] : [reviewing], stopping.signal)
    const play = async (length: number): Promise<void> => {
      for (let tick = 0; tick < length; tick++)
        await Promise.all([sleep(tickMs), ...brokers.map((broker) => report(broker, flowsOf(numbers, tick)))])
    }
    await play(ticks.warmUp)
    const [startMs, startCpu] = [performance.now(), brokers.map(({ pid }) => cpuMsOf(pid))]
    await play(ticks.steady)
    const [cores = 0, plainCores = 0, baselineCores = 0] = brokers.map(
      ({ pid }, place) => (cpuMsOf(pid) - (startCpu[place] ?? 0)) / (performance.now() - startMs),
    )
    const [megabytes, baselineMegabytes = 0] = [reviewing.peakMegabytes(), baseline?.peakMegabytes()]
    const [own = 0, other = 0] = await Promise.all([reviewing, plain].map((broker) => floodRate(broker, numbers)))
    stopping.abort()
    for (const [at, events] of (await polling).entries())
      checkEvents(at === 0 ? 'this version' : 'the baseline', events)
    const compared = (subject: string, print: (value: number) => string, first: number, second: number): Row => [
      `${title}: ${subject}, against the baseline`,
      print(first),
      print(second),
      (first / second).toFixed(2),
      '≤ 1.3',
    ]
    const printCores = (value: number): string => `${value.toFixed(3)} core`
    return [
      [`${title}: added CPU`, printCores(cores - plainCores), '', '', '0.1 core'],
      [`${title}: added peak memory`, `${reviewing.peakMegabytes() - plain.peakMegabytes()} MB`, '', '', '300 MB'],
      [`${title}: ingest`, `${own.toFixed(0)} flows/s`, `${other.toFixed(0)} flows/s`, (own / other).toFixed(2), '0.9'],
      ...(baseline === undefined
        ? []
        : [
            compared("the broker's CPU", printCores, cores, baselineCores),
            compared('added CPU', printCores, cores - plainCores, baselineCores - plainCores),
            compared("the broker's peak memory", (value) => `${value} MB`, megabytes, baselineMegabytes),
          ]),
    ]
  } finally {
    stopping.abort()
    for (const broker of brokers) await broker.end('SIGKILL')
    await lab.stop()
  }
}

function checkEvents(broker: string, events: readonly WantedEvent[]): void {
  if (events.length === 20) return
  const messages = events.map(({ message }) => message).join('\n')
  throw new Error(`in ${broker}, ten blocked connections have ${events.length} Events instead of 20:\n${messages}`)
}

/** Polls as the controller does, and changes a pod each time, so that no review can reuse the objects of the last. */
async function pollEvents(
  lab: Lab,
  brokers: readonly Contender[],
  signal: AbortSignal,
): Promise<readonly (readonly WantedEvent[])[]> {
  let events: readonly (readonly WantedEvent[])[] = []
  while (await sleep(tickMs, true, { signal }).catch(() => false)) {
    await lab.kubectl(['-n', 'team-0', 'annotate', '--overwrite', 'pod', podOf(0).name, `changed=${Date.now()}`])
    events = await Promise.all(
      brokers.map(async (broker) => (await broker.send<{ items: WantedEvent[] }>('/api/v1/policy-events', {})).items),
    )
  }
  return events
}

async function floodRate(broker: Contender, numbers: readonly number[]): Promise<number> {
  const startMs = performance.now()
  let sent = 0
  for (let tick = 0; performance.now() - startMs < floodMs; tick++) {
    const flows = flowsOf(numbers, tick)
    await report(broker, flows)
    sent += flows.length
  }
  return (sent * 1000) / (performance.now() - startMs)
}
