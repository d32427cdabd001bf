/** The faults that a connection has for only some clients, for a text that does not show its client. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { describeBlockedQuery, describeOutcome, type OutcomeText } from '#diagnosis/dependencies/describe-outcome'
import { askedBy } from '#diagnosis/dependencies/parse-client'
import { type PodSet, podSetsOf } from '#diagnosis/dependencies/pod-sets'
import { resolveDependency } from '#diagnosis/dependencies/resolve-dependency'
import { withPublicAddress } from '#diagnosis/dependencies/resolve-external'
import { isClusterDnsPod } from '#diagnosis/evidence/locate-error'
import { effectOf, fitOf } from '#diagnosis/evidence/what-clients-see'
import { refOf } from '#objects/model/meta'
import type { StageName } from '#objects/model/stage'
import type { PlacedSymptom, SymptomQuestion } from '../question'
import { newCause } from '../route-verdict'
import type { Placed, VerdictCause } from '../verdict'

const maxClients = 500

/** Tries the connection from each workload, the target's neighbors first. A client need not declare what it calls. */
export function faultsOfClients(
  context: Context,
  call: Resolution,
  { error, located }: PlacedSymptom,
): readonly VerdictCause[] {
  const { dependency, name } = call
  if (dependency.client.kind !== 'any' || error.id === 'other') return []
  const isNeighbor = ({ meta }: PodSet): boolean => meta.namespace === name?.namespace
  if (located.client !== undefined) return faultsOfLookup(context, located.client)
  const workloads = [...podSetsOf(context.cluster).values()]
    .filter((workload) => mayBeClient(workload, isNeighbor(workload), call))
    .sort((a, b) => Number(isNeighbor(b)) - Number(isNeighbor(a)))
  const failing = workloads.slice(0, maxClients).flatMap((workload) => {
    const client = { kind: 'workload', workload } as const
    const tried = withPublicAddress(context, { ...dependency, client, from: workload.meta })
    return faultsOfCall(tried)
      .filter(({ stage }) => fitOf(effectOf(context, stage, tried), error) === 'usual')
      .map((fault) => ({ ...fault, client: printRef(refOf(workload.meta)) }))
  })
  return [...groupBy(failing, ({ text }) => JSON.stringify(text.cause)).values()].map(([first, ...others]) => {
    const { cause: _cause, ...text } = first.text
    const names = [...new Set(others.map(({ client }) => client))].filter((client) => client !== first.client)
    const also = names.length === 0 ? '' : `. The same holds for ${joinWithLimit(names, 3)}`
    const message = `if the client is ${first.client}: ${text.message}${also}`
    const hint =
      first.stage === 'policy' ? 'name the client before the error, to get the rule that it lacks' : text.hint
    return newCause(first.stage, 'warning', { ...text, message, hint })
  })
}

/** A known client whose every lookup is blocked fails whichever name it looks up. */
export function blockedLookups(
  context: Context,
  { asked, symptom: { error, located } }: SymptomQuestion,
): readonly Placed[] {
  const isUnnamed = error.problem === 'lookup' && error.id !== 'no-such-host' && asked.length === 0
  return isUnnamed && located.client ? faultsOfLookup(context, located.client).map((cause) => ({ cause })) : []
}

/** Every cluster has this name, so it stands for one that the text does not give. */
function faultsOfLookup(context: Context, workload: PodSet): readonly VerdictCause[] {
  const client = askedBy(context, { kind: 'workload', workload })
  const { blockedQuery } = resolveDependency(context, { ...client, target: 'kubernetes.default.svc' })
  if (blockedQuery === undefined || blockedQuery.refusedName) return []
  const { reason, fix = 'allow DNS in that policy' } = blockedQuery
  const text = { title: 'A policy blocks DNS', message: `${reason}, so no name resolves`, hint: fix }
  return [newCause('name', 'warning', { code: 'check.dependency-unresolved', ...text })]
}

/** The cluster's own pods, such as its DNS server and the agents on its nodes, avoid cluster DNS on purpose. */
function mayBeClient({ pods: [pod], meta }: PodSet, isNeighbor: boolean, { backends = [] }: Resolution): boolean {
  if (pod === undefined || (backends.includes(pod) && meta.kind !== 'StatefulSet')) return false
  if (meta.namespace === 'kube-system' || isClusterDnsPod(pod))
    return !pod.hostNetwork && pod.dnsPolicy === 'ClusterFirst'
  return isNeighbor || !(pod.hostNetwork && meta.kind === 'DaemonSet')
}

function faultsOfCall(call: Resolution): readonly { readonly stage: StageName; readonly text: OutcomeText }[] {
  const { blockedQuery, outcome, stage } = call
  const dependsOnClient = outcome.kind === 'denied' || outcome.kind === 'no-cluster-dns'
  return [
    ...(blockedQuery ? [{ stage: 'name', text: describeBlockedQuery(call, blockedQuery) } as const] : []),
    ...(dependsOnClient ? [{ stage, text: describeOutcome(call, outcome) }] : []),
  ]
}
