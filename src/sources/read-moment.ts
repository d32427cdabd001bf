/** Reads the broker's record around the time of an error. */

import { canonicalIp } from '#base/ip'
import { addressesInText } from '#diagnosis/context/names/find-mentions'
import { parseTime } from '#diagnosis/context/time-of-input'
import { isLoopback } from '#diagnosis/evidence/locate-error'
import { type Moment, momentMs, type OwnerThen } from '#diagnosis/evidence/moment'
import type { SymptomQuestion } from '#diagnosis/verdict/question'
import { workloadIdOfPod } from '#flows/pod-workload'
import { serviceAddresses } from '#objects/model/service'
import type { Symptom } from '#objects/reports/symptom'
import type { FlowRecord } from '#wire/flow-record'
import type { AddressRecord, OwnershipRecord, PodOwnerRecord } from '#wire/owner-record'

type Page<Item> = { readonly items: readonly Item[]; readonly next: unknown }

/** The routes of the same names, over HTTP or straight from the store. A list has at most `recordPageSize` items. */
export type RecordReader = {
  /** Empty if `--broker` finds the broker without a URL. */
  readonly url?: string
  readonly address: (address: string, at: string, port: number | undefined) => Promise<AddressRecord>
  readonly history: (address: string) => Promise<Page<OwnershipRecord>>
  readonly flows: (query: Readonly<Record<string, readonly string[]>>) => Promise<Page<FlowRecord>>
  readonly pods: (namespace: string) => Promise<Page<PodOwnerRecord>>
}

export const recordPageSize = 1000
const maxAddresses = 4
const maxWorkloads = 6

export async function readMoment(
  record: RecordReader,
  ask: (moment: Moment) => SymptomQuestion,
  { text, error, clientAddress, time }: Pick<Symptom, 'text' | 'error' | 'clientAddress'> & { readonly time: number },
): Promise<Moment> {
  const [since = '', at = '', until = ''] = [-momentMs, 0, momentMs].map((ms) => new Date(time + ms).toISOString())
  const written = [...new Set([canonicalIp(error.host ?? '') ?? [], clientAddress ?? [], addressesInText(text)].flat())]
  const addresses = written.filter((address) => !isLoopback(address)).slice(0, maxAddresses)
  const owners = await Promise.all(
    addresses.map((address) => readOwner(record, address, at, address === error.host ? error.port : undefined)),
  )
  const known = { readAt: Date.now(), broker: record.url, owners, flows: [], pods: [], isCut: false }
  // The owners decide which workloads the text is about.
  const { asked, symptom } = ask(known)
  const present = [symptom.located.client?.pods[0] ?? [], ...asked.map(({ backends = [] }) => backends)].flat()
  const former = owners.flatMap(({ holder, previous }) => holder ?? previous ?? [])
  const ids = [
    ...former.flatMap(({ kind, namespace, name, workload }) =>
      kind === 'pod' ? `${namespace}/${workload?.kind ?? 'Pod'}/${workload?.name ?? name}` : [],
    ),
    ...present.map(({ meta }) => workloadIdOfPod(meta)),
  ]
  const workload = [...new Set(ids)].slice(0, maxWorkloads)
  // Most flows of a node or a DNS server are not about this error.
  const ip = [
    ...owners.flatMap(({ address, holder }) =>
      holder?.kind === 'node' || address === symptom.error.resolver ? [] : address,
    ),
    ...asked.flatMap(({ service }) => (service ? serviceAddresses(service) : [])),
  ].filter(canonicalIp)
  const name = error.host === undefined || canonicalIp(error.host) ? [] : [error.host]
  const ends = Object.entries({ ip, name, workload }).filter(([, values]) => values.length > 0)
  // Failures are read apart, so that busy ends do not crowd them out.
  const flows = await Promise.all(
    ends.flatMap(([key, values]) =>
      ['verdict', 'not.verdict'].map((verdict) =>
        record.flows({ [key]: values, [verdict]: ['DROP'], since: [since], until: [until] }),
      ),
    ),
  )
  const pods = await Promise.all([...new Set(workload.map((id) => id.replace(/\/.*/, '')))].map(record.pods))
  const isNear = (when: string | null): boolean => Math.abs(parseTime(when ?? undefined) - time) <= momentMs
  return {
    ...known,
    flows: [...new Map(flows.flatMap(({ items }) => items.map((flow) => [flow.id, flow] as const))).values()],
    pods: pods
      .flatMap(({ items }) => items)
      .filter((pod) =>
        workload.includes(`${pod.namespace}/${pod.workload?.kind ?? 'Pod'}/${pod.workload?.name ?? pod.name}`),
      )
      .filter(({ startedAt, diedAt, lastSeen, dead }) => [startedAt, diedAt, dead ? lastSeen : null].some(isNear)),
    isCut: [...flows, ...pods].some(({ next }) => Boolean(next)),
  }
}

async function readOwner(
  record: RecordReader,
  address: string,
  at: string,
  port: number | undefined,
): Promise<OwnerThen> {
  const { answer, holder, reason } = await record.address(address, at, port)
  if (answer !== 'rejected') return { address, holder }
  if (reason !== 'started-after' && reason !== 'ended-before') return { address, holder: null }
  const { items } = await record.history(address)
  const previous = items.find(({ heldUntil }) => heldUntil !== null && parseTime(heldUntil) <= parseTime(at))
  return { address, holder: null, isVacant: true, previous }
}
