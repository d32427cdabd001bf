/** The cost of reading a large conntrack table at the agent's start, beside a start with an empty table. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { whyUnavailable } from '../../test/lab/binaries'
import { type Recorder, startRecorder } from '../../test/lab/capture/recorder'
import { eventually } from '../../test/lab/eventually'
import { type Lab, startLab } from '../../test/lab/lab'
import { cpuMicros } from '../bench-baseline'
import { type Row, skippedRow } from '../print-rows'

const entries = 100_000
const podCount = 20
/** The chart requests 160Mi for the agent. */
const target = '≤ 3 s more, ≤ 160 MiB'

/** Returns the client and the server of an entry. */
type Shape = (index: number, pods: readonly string[]) => readonly [client: string, server: string]

const shapes: Readonly<Record<string, Shape>> = {
  'pools between its pods': (index, pods) => [
    pods[index % podCount] ?? '',
    pods[((index % podCount) + 1 + (Math.floor(index / podCount) % (podCount - 1))) % podCount] ?? '',
  ],
  'each from another client': (index, pods) => [
    `11.${index >> 16}.${(index >> 8) & 255}.${index & 255}`,
    pods[index % podCount] ?? '',
  ],
}

export async function benchConntrack(say: (message: string) => void): Promise<readonly Row[]> {
  const reason = whyUnavailable()
  if (reason !== undefined) return [skippedRow('conntrack', reason)]
  const lab = await startLab({ nodes: [{ name: 'a' }] })
  try {
    const recorder = await startRecorder(lab)
    const pods: string[] = []
    while (pods.length < podCount) pods.push((await lab.addPod({ name: `pod-${pods.length}` })).ip)
    // An entry that is as old as its pod costs a socket lookup, and a real table has few of those.
    await sleep(5000)
    const rows: Row[] = []
    for (const [name, shape] of Object.entries(shapes)) {
      say(`conntrack: ${entries} entries, ${name} …`)
      await fillTable(lab, (index) => shape(index, pods))
      const startedAt = new Date()
      const full = await measureStart(recorder)
      await checkRecorded(recorder, startedAt)
      await lab.node('a').run(['conntrack', '-F'])
      const empty = await measureStart(recorder, full.elapsedMs)
      const title = `agent start with 100,000 conntrack entries, ${name}, against an empty table`
      const [cpu, emptyCpu] = [full.cpuSeconds, empty.cpuSeconds].map((seconds) => `${seconds.toFixed(2)} s`)
      const more = `+${(full.cpuSeconds - empty.cpuSeconds).toFixed(2)} s`
      rows.push([title, cpu ?? '', emptyCpu ?? '', more, target, `${Math.round(full.peakMebibytes)} MiB`])
    }
    return rows
  } finally {
    await lab.stop()
  }
}

async function fillTable(lab: Lab, endsOf: (index: number) => ReturnType<Shape>): Promise<void> {
  const node = lab.node('a')
  const timeout = await node.run(['cat', '/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established'])
  const lines = Array.from({ length: entries }, (_, index) => {
    const [client, server] = endsOf(index)
    const ports = `--sport ${10_000 + Math.floor(index / podCount)} --dport 8080`
    return `-I -p tcp -s ${client} -d ${server} ${ports} --state ESTABLISHED -u SEEN_REPLY,ASSURED -t ${timeout.trim()}\n`
  })
  const file = join(lab.directory, 'entries')
  writeFileSync(file, lines.join(''))
  await node.run(['conntrack', '--load-file', file])
  const count = Number(await node.run(['conntrack', '-C']))
  if (count < entries) throw new Error(`the table has only ${count} entries`)
}

/** Runs an agent until the broker has all that it has read, and for at least `minMs`. */
async function measureStart(recorder: Recorder, minMs = 0) {
  const startedAt = Date.now()
  const agent = await recorder.startAgent('a')
  const isDone = async (): Promise<boolean> =>
    (await recorder.agents()).some(
      (one) => (one.startedAt ?? 0) > startedAt * 1000 && one.openConnections === 'read' && one.queuedReports <= 1,
    )
  await eventually('the table to be read', isDone, 600_000)
  await sleep(Math.max(0, startedAt + minMs - Date.now()))
  const cpuSeconds = cpuMicros(agent.child.pid) / 1e6
  const peakKibibytes = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${agent.child.pid}/status`, 'utf8'))?.[1])
  const elapsedMs = Date.now() - startedAt
  await agent.stop()
  return { cpuSeconds, peakMebibytes: peakKibibytes / 1024, elapsedMs }
}

/** An agent that skips or drops the entries would look fast. */
async function checkRecorded(recorder: Recorder, since: Date): Promise<void> {
  const lost = (await recorder.agents()).flatMap((agent) => Object.entries(agent.lost)).filter(([, count]) => count > 0)
  if (lost.length > 0) throw new Error(`the agent lost events: ${lost.map((one) => one.join(' ')).join(', ')}`)
  const flows = await recorder.flows('')
  if (!flows.some(({ wasOpen, lastSeen }) => wasOpen && lastSeen > since.toISOString()))
    throw new Error('the broker has no flow of an open connection')
}
