/** Reads the cluster's policies and settings after the attempts of `policy verify`, and interprets the attempts with them. */

import { Failure } from '#base/failure'
import { printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { withoutUndefined } from '#base/without-undefined'
import type { Context } from '#diagnosis/context/context'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { enforcementWarnings } from '#diagnosis/context/platform/enforcement'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { buildCluster } from '#objects/manifests/build-cluster'
import { clusterDefaultsOf } from '#objects/model/cluster-default'
import { type Gap, gapCoversNamespace } from '#objects/model/gap'
import { findAdmittingPolicies } from '#query/verify/find-admitting-policies'
import { findOpenNamespaces, type OpenNamespace } from '#query/verify/find-open-namespaces'
import type { ClusterClient } from '#sources/cluster/client'
import type { ClusterOptions } from '#sources/cluster/kubeconfig'
import type { NodeTest } from '#sources/verify/test-pair'
import type { TestRun } from '#sources/verify/verify-nodes'
import { readContext } from '../input/read-context'
import type { ObjectSelection } from '../input/read-inputs-objects'
import type { Io } from '../io'
import { printFields } from '../own-pod-options'

/** A setting of the cluster that can explain why packets got through. */
export type LikelySetting = { readonly cause: string; readonly fix: string | null }

export type InterpretedRun = Pick<TestRun, 'namespace' | 'tests' | 'newNamespaceTests' | 'leftOut'> & {
  readonly settings: readonly LikelySetting[]
  /** Null if the namespaces or their policies cannot be read. */
  readonly openNamespaces: readonly OpenNamespace[] | null
}

/** The policies are evaluated only for the test's pods and for new ones. The DaemonSets show the policy engine. */
const unneededKinds = [
  ...['Pod', 'Service', 'EndpointSlice', 'Endpoints'],
  ...['Deployment', 'ReplicaSet', 'StatefulSet', 'Job', 'CronJob'],
]

export async function interpretTestRun(
  io: Io,
  { client, flags }: { readonly client: ClusterClient; readonly flags: ClusterOptions },
  run: TestRun,
): Promise<InterpretedRun> {
  const { namespace, newNamespaceTests } = run
  const targets = namespace === null ? [] : [`${namespace}/`]
  const context = await tryToRead(io, flags, 'policies', { command: 'policy eval', without: unneededKinds, targets })
  const tests = context === undefined ? run.tests : await withoutAdmittedAttempts(client, context, run)
  const gotThrough = tests.some(({ result }) => result === 'got-through')
  const whole = gotThrough ? await tryToRead(io, flags, 'settings', { command: 'check', targets }) : undefined
  const warnings = whole === undefined ? [] : enforcementWarnings(whole)

  const unread = (context?.gaps ?? []).filter(
    (gap) => context !== undefined && isUnread(gap) && (gap.kind === 'Namespace' || gapMayHidePolicy(context, gap)),
  )
  const essential = unread.filter(({ kind }) => kind === 'Namespace' || kind === 'NetworkPolicy')
  const ofNamespace = unread.filter((gap) => gap.kind !== 'Namespace' && gapCoversNamespace(gap, namespace ?? ''))
  const isListed = context !== undefined && essential.length === 0
  const leftOut = [
    ...run.leftOut,
    ...(context !== undefined && clusterDefaultsOf(context.cluster).size > 0 && newNamespaceTests.length === 0
      ? [
          'Whether a new namespace is closed, which needs a run without -n that may delete its NetworkPolicies, on nodes that enforce them',
        ]
      : []),
    ...(isListed ? [] : [`Which namespaces have no default deny, because ${describeUnread(essential)}`]),
    ...(isListed && unread.length > 0 ? [`Default denies of other kinds, because ${describeUnread(unread)}`] : []),
    ...(gotThrough && (context === undefined || ofNamespace.length > 0)
      ? [`Whether another policy admits the attempts that got through, because ${describeUnread(ofNamespace)}`]
      : []),
  ]
  return {
    namespace,
    tests,
    newNamespaceTests,
    leftOut,
    settings: warnings.map(({ message, hint }) => ({ cause: message, fix: hint ?? null })),
    openNamespaces: isListed ? findOpenNamespaces(context, Date.now()) : null,
  }
}

async function tryToRead(
  io: Io,
  { kubeconfig, context, as, asGroup }: ClusterOptions,
  subject: string,
  wanted: ObjectSelection,
): Promise<Context | undefined> {
  try {
    const flags = withoutUndefined({ kubeconfig, context, as, asGroup })
    // The result names what is missing, so a role without these kinds gets no further diagnostics.
    return await readContext({ ...io, err: () => undefined }, flags, wanted)
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    printFields(io, [['Warning', `The cluster's ${subject} could not be read: ${error.message}`]])
    return undefined
  }
}

function isUnread({ reason }: Gap): boolean {
  return reason === 'unreadable'
}

function describeUnread(gaps: readonly Gap[]): string {
  const kinds = joinWithLimit([...new Set(gaps.flatMap(({ kind }) => kind ?? []))])
  const isForbidden = gaps.length > 0 && gaps.every(({ failure }) => failure === undefined)
  return isForbidden ? `you may not list ${kinds} objects` : `the ${kinds || 'policy'} objects could not be read`
}

/** An attempt that another policy admits is not tested. */
async function withoutAdmittedAttempts(
  client: ClusterClient,
  context: Context,
  { namespace, tests, pods }: TestRun,
): Promise<readonly NodeTest[]> {
  if (namespace === null || tests.every(({ result }) => result !== 'got-through')) return tests
  // A user who may not list the namespaces can often get this one.
  const own = await client.get(`/api/v1/namespaces/${namespace}`).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error
  })
  const objects = [...pods, ...(own === undefined ? [] : [own])].map((value) => ({
    kind: String(value.kind),
    apiVersion: 'v1',
    value,
    origin: { file: '' },
  }))
  const { value: ofTest } = buildCluster(objects, { isLive: true })
  const namespaceLabels = own === undefined ? undefined : ofTest.namespaces.get(namespace)?.meta.labels
  const endpointOf = (end: NodeTest['client']): Endpoint | undefined => {
    const pod = ofTest.pods.get(`${namespace}/${end?.pod}`)
    return pod && { kind: 'pod', pod, ...(namespaceLabels && { namespaceLabels }) }
  }
  return tests.map((test) => {
    const [source, server] = [test.client, test.server].map(endpointOf)
    if (test.result !== 'got-through' || source === undefined || server === undefined) return test
    const family = test.family === 'IPv6' ? 'ipv6' : 'ipv4'
    const admittedBy = findAdmittingPolicies(context, { client: source, server, direction: test.direction, family })
    if (admittedBy.length === 0) return test
    const reason = `${joinWithLimit(admittedBy.map(printRef))} ${admittedBy.length === 1 ? 'admits' : 'admit'} the attempt`
    return { ...test, result: 'not-tested', reason, admittedBy }
  })
}
