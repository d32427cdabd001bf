/** The words for what the record lacks: why that matters, how to record it, and what accepting it means. */

import { shellCommand } from '#base/shell-command'
import type { RecordForeign } from '#policies/items/codes/record-foreign'
import type { RecordIncomplete } from '#policies/items/codes/record-incomplete'
import { type LackDetail, type LackKind, solverLabel } from '#policies/items/record-lacks'
import { patternLine } from './fact-words'
import { type CodeWords, type FactLine, fix, note, why } from './layout'
import { counted, firstLines } from './phrases'

type LackWords = {
  readonly risk: string
  readonly fix: (lack: RecordIncomplete) => FactLine
  readonly accepting: string
}

const lackWords: Readonly<Record<LackKind, LackWords>> = {
  length: {
    risk: 'a nightly or weekly connection can be missing',
    // Only a recording that goes on has a day on which its week is complete.
    fix: ({ details }) =>
      fix(
        details.length > 0
          ? 'keep recording, and review again after a week'
          : 'for production, record with the Helm chart',
      ),
    accepting: 'Go on with this record. A connection that it lacks will fail.',
  },
  gap: {
    risk: 'any connection of that time can be missing',
    fix: fixOfGap,
    accepting: 'Go on with this record. A connection that happened only in the gap will fail.',
  },
  traffic: {
    risk: 'the export looks filtered',
    fix: () => fix('export all verdicts and protocols'),
    accepting: 'Go on with this record. Every connection that it lacks will fail.',
  },
  start: {
    risk: 'a pod can make some calls only when it starts',
    fix: (lack) => withRestart('record a start', lack),
    accepting: 'Go on without a recorded start. If a pod makes such a call, it fails, and the pod can hang.',
  },
  operator: {
    risk: 'its jobs that join, back up or restore can have other labels, and call the instances and the API server',
    fix: () => fix('record one, such as by adding a replica'),
    accepting: 'Go on without it. The calls of such a job will fail.',
  },
  release: {
    risk: 'the hooks of a chart often call the API server and these workloads',
    fix: () => fix('record an upgrade that replaces a pod'),
    accepting: 'Go on without it. If the chart has hooks, their calls will fail.',
  },
  renewal: {
    risk: 'for a renewal, the ingress proxy calls a new HTTP-01 solver pod on port 8089',
    fix: ({ subjects: [first], clusterFlags = '' }) => ({
      ...fix(`write a rule for the label ${solverLabel}=true, or record a renewal:`),
      command: shellCommand`cmctl renew -n ${first?.namespace ?? ''} ${first?.name ?? ''}` + clusterFlags,
    }),
    accepting: 'Go on without a rule for the solver. The renewal will fail until you write one.',
  },
  deployed: {
    risk: 'it is new, renamed or leaves the host network',
    fix: () => fix('write its rules by hand'),
    accepting: 'Go on without it. Its calls fail unless a rule already allows them.',
  },
  service: {
    risk: 'nothing called this Service, so no rule lets anything call it',
    fix: ({ details }) => {
      const server = details.find((detail) => detail.kind === 'backend')?.server ?? 'SERVER:PORT'
      const advice = 'if it has a client, state that as a pattern, where CLIENT is a workload, a CIDR or internet:'
      return { ...patternLine(advice, `CLIENT -> ${server}`), label: 'Fix' }
    },
    accepting: 'Leave it without any client. Every later call to it fails, also from outside the cluster.',
  },
  search: {
    risk: 'with musl, as in Alpine, a refused query ends the whole lookup',
    fix: () => fix('allow these queries, or set tofqdns-dns-reject-response-code to nameError'),
    accepting: 'Leave the queries refused. With musl, the lookups will fail.',
  },
}

const maxDetails = 5

export function wordLack(lack: RecordIncomplete): CodeWords {
  const words = lackWords[lack.lack]
  const details = firstLines(lack.details.map(wordDetail), maxDetails).map(note)
  const risk = isOnlyUnansweredUdp(lack)
    ? 'all other traffic is recorded, so this matters only if a pod receives UDP without replying'
    : words.risk
  return { facts: [why(risk), ...details, words.fix(lack)], accepting: words.accepting }
}

function wordDetail(detail: LackDetail): string {
  switch (detail.kind) {
    case 'week-complete':
      return `a week is complete on ${detail.day}`
    case 'gap':
      return detail.reason
    case 'named-host':
      return `${detail.workload} may call ${detail.host} (${detail.setting ?? 'an init container names it'})`
    case 'service-account':
      return `${detail.workload} may call the API server (it has the ServiceAccount ${detail.account})`
    case 'operator-label':
      return `a rule for the label ${detail.label} would probably cover all its pods`
    case 'hook':
      return `no run of the hook ${detail.name} was recorded`
    case 'renewal-due':
      return `${detail.certificate} is due on ${detail.day}`
    case 'refused-query':
      return `the DNS proxy refuses queries of the search list, such as ${detail.query}`
    case 'backend':
      return `Service ${detail.service} leads to ${detail.server}`
    case 'former-call':
      return `${detail.connection} may have used it before it changed`
    default:
      return detail satisfies never
  }
}

function isOnlyUnansweredUdp({ lack, details }: RecordIncomplete): boolean {
  return lack === 'gap' && details.every((detail) => detail.kind === 'gap' && detail.isUnansweredUdp)
}

function fixOfGap(lack: RecordIncomplete): FactLine {
  const { recorder, hubbleAdvice } = lack
  if (isOnlyUnansweredUdp(lack))
    return fix(
      hubbleAdvice === null ? 'write the rule of such a pod by hand' : `to record from Hubble, ${hubbleAdvice}`,
    )
  if (recorder === 'sampled-export')
    return fix(`to record Hubble's whole stream, ${hubbleAdvice ?? 'run portolan agent --hubble'}`)
  const condition = recorder === 'export' ? 'unless the export is only sampled or filtered, ' : ''
  return withRestart(
    `${condition}repair the recording, record for as long as the gap lasted, and record a pod start`,
    lack,
  )
}

const maxRestarts = 8

function withRestart(advice: string, { subjects, clusterFlags = '' }: RecordIncomplete): FactLine {
  const workloads = subjects.filter(
    ({ kind }) => kind === 'Deployment' || kind === 'StatefulSet' || kind === 'DaemonSet',
  )
  const [first] = workloads
  if (first === undefined) return fix(advice)
  if (workloads.length > maxRestarts || subjects.some(({ namespace }) => namespace !== first.namespace))
    return fix(`${advice} of these ${counted(workloads.length, 'workload')}, with kubectl rollout restart`)
  const targets = workloads.map(({ kind, name }) => shellCommand`${`${kind?.toLowerCase()}/${name}`}`).sort()
  return {
    ...fix(`${advice}:`),
    command: `${shellCommand`kubectl -n ${first.namespace} rollout restart`} ${targets.join(' ')}${clusterFlags}`,
  }
}

export function wordForeignRecord({ source, podCount, examples }: RecordForeign): CodeWords {
  const pods = `${counted(podCount, source === 'flows' ? 'pod' : 'running pod')}, such as ${examples.join(', ')}`
  return {
    facts: [
      why(`the cluster has none of ${source === 'flows' ? 'their' : 'its'} ${pods}`),
      {
        ...fix(
          source === 'broker'
            ? "pass --broker without a URL and --context NAME, or the URL of this cluster's broker; with --from, export the objects again"
            : `pass the --context in which ${source === 'flows' ? 'they were' : 'it was'} recorded, or record this cluster`,
        ),
        withoutFlags: 'start the review with the record and the objects of the same cluster',
      },
    ],
    accepting: 'Go on with this record. A call that only this cluster makes will fail.',
  }
}
