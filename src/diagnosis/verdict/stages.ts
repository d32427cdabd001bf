/** Words the stages of a verdict. A stage gets a tick only from the objects that decide it, or from an observation. */

import { type ObjectRef, printRef } from '#base/finding'
import { printIp } from '#base/ip'
import { joinWithLimit, pluralize } from '#base/text'
import { areAllStarting } from '#diagnosis/checks/rollout'
import type { Context } from '#diagnosis/context/context'
import { contextWithMesh, meshVerdictOf } from '#diagnosis/context/mesh'
import { evaluateConnection, preparedPoliciesOf } from '#diagnosis/context/policies'
import type { Client, Resolution } from '#diagnosis/dependencies/dependency'
import { isHostAlias, isLookedUp } from '#diagnosis/dependencies/stages/dns-query'
import { servingBackends } from '#diagnosis/dependencies/stages/policy'
import { connectsToPods } from '#diagnosis/dependencies/stages/port'
import { workloadOfPod } from '#flows/pod-workload'
import { requestRulePolicies } from '#network/cilium/policy/request-rules'
import type { EndpointConnection } from '#network/policy/evaluate/endpoint'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'
import { fixedAddressOf } from '#objects/model/address-rules'
import { type ExplainFinding, sentenceOf } from '#objects/model/explanation'
import { keyOf, refOf } from '#objects/model/meta'
import { describePod, isFromManifest } from '#objects/model/pod'
import { isHeadless } from '#objects/model/service'
import { type StageName, stageNames } from '#objects/model/stage'
import { titleOf } from './titles'
import { byGravity, type StageStatus, type Verdict, type VerdictCause } from './verdict'

/** `title` is set if `text` is the sentence of a fault. */
export type Stage = {
  readonly stage: StageName
  readonly status: StageStatus
  readonly text: string
  readonly title?: string
}

/** A stage with the finding that its text is from. */
export type FoundStage = Stage & { readonly finding?: ExplainFinding }

/** `callers` are the verdicts on the known clients, if `verdict` is about every client. */
export function stagesOf(context: Context, verdict: Verdict, callers: readonly Verdict[] = []): readonly FoundStage[] {
  const { resolution } = verdict.ends
  const all = [verdict, ...callers]
  const causes = all.flatMap((verdict) => verdict.causes).sort(byGravity)
  const observations = all.flatMap((verdict) => verdict.observations)
  const predicted: Partial<Record<StageName, Passed | undefined>> = {
    name: nameStage(context, resolution),
    route: resolution.via === undefined ? undefined : ok(resolution.via),
    service: serviceStage(resolution),
    policy: policyStage(context, resolution, callers),
    pods: podsStage(resolution),
    ...(resolution.outcome.kind !== 'external' && { nodes: unchecked }),
    ...(resolution.outcome.kind !== 'external' &&
      resolution.dependency.direct?.[0]?.kind !== 'address' && { listener: unchecked }),
    response: unchecked,
  }
  const isStopped = resolution.outcome.kind !== 'ok' && resolution.outcome.kind !== 'external'
  let hasFailed = false
  return stageNames.flatMap((stage): readonly FoundStage[] => {
    const cause = causes.find((candidate) => candidate.stage === stage && candidate.status !== 'ok')
    if (cause?.observed?.shows === 'failure')
      return [{ stage, status: 'unknown', text: 'a failure is seen, but not its stage' }]
    if (cause !== undefined) {
      hasFailed ||= cause.status === 'failed'
      return [
        {
          stage,
          status: cause.status,
          text: sentenceOf(cause.finding),
          title: stageTitle(cause, all),
          finding: cause.finding,
        },
      ]
    }
    const seen = observations.filter((observation) => observation.stage === stage)
    const passed = seen.find(({ outcome }) => outcome === 'passed')
    const prediction = predicted[stage]
    const isUnreached = isStopped && stageNames.indexOf(stage) > stageNames.indexOf(resolution.stage)
    if (passed !== undefined && !(isUnreached && passed.service === undefined))
      return [{ stage, status: 'ok', text: passed.text }]
    if (prediction === unchecked && (hasFailed || isUnreached))
      return stage === 'response' ? [{ stage, status: 'skipped', text: 'not reached' }] : []
    const untried = prediction?.status === 'ok' ? undefined : seen.find(({ outcome }) => outcome === 'not-tried')
    if (untried !== undefined) return [{ stage, status: 'skipped', text: untried.text }]
    return prediction === undefined || (isUnreached && (stage !== 'pods' || prediction.status !== 'ok'))
      ? []
      : [{ stage, ...prediction }]
  })
}

function stageTitle(cause: VerdictCause, verdicts: readonly Verdict[]): string {
  const { outcome } = verdicts.find(({ causes }) => causes.includes(cause))?.ends.resolution ?? {}
  const policy = cause.stage === 'policy' && outcome?.kind === 'denied' ? outcome.policy : undefined
  return policy === undefined ? titleOf(cause.finding) : `Denied by ${printRef(policy)}`
}

type Passed = Omit<Stage, 'stage'>

const unchecked: Passed = { status: 'skipped', text: 'not checked' }
const ok = (text: string): Passed => ({ status: 'ok', text })

/** A policy can deny the connection after an alias has led outside. */
const leavesCluster = ({ kind }: Resolution['outcome'], service: Resolution['service']): boolean =>
  kind === 'external' || (kind === 'denied' && service?.externalName !== undefined)

function nameStage(context: Context, resolution: Resolution): Passed | undefined {
  const { dependency, name, service, aliases = [], outcome, pod, backends = [] } = resolution
  const { target } = dependency
  if (isHostAlias(dependency))
    return { status: 'skipped', text: `the pod’s hostAliases give the address of ${target}, which is not checked` }
  if (!isLookedUp(dependency)) return undefined
  const fixed = name === undefined ? fixedAddressOf(String(target)) : undefined
  if (fixed !== undefined) return { status: 'skipped', text: `${target} is ${fixed} on Google Cloud` }
  if (name === undefined)
    return { status: 'skipped', text: `${target} is outside the cluster, so the objects do not show its address` }
  if (outcome.kind === 'no-backends' && service !== undefined && isHeadless(service))
    return {
      status: areAllStarting(context, backends) ? 'skipped' : 'failed',
      text: `${target} has no record while Service ${keyOf(name)} has no ready pod`,
    }
  if (leavesCluster(outcome, service)) return ok(`${target} is an alias for ${service?.externalName}`)
  const isAssumed = service?.meta.assumed.some((path) => path.startsWith('spec.clusterIP')) !== false
  const address =
    isAssumed || service === undefined || isHeadless(service) ? '' : `, ${joinWithLimit(service.clusterIPs)}`
  return ok(
    `${target} is ${aliases.length > 0 ? 'an alias for ' : ''}${pod === undefined ? '' : `pod ${pod} of `}Service ${keyOf(name)}${address}`,
  )
}

function serviceStage({ service, ports = [], outcome, dependency, pod }: Resolution): Passed | undefined {
  if (service === undefined || pod !== undefined) return undefined
  const key = keyOf(service.meta)
  if (leavesCluster(outcome, service))
    return isLookedUp(dependency) ? undefined : ok(`${key} is an alias for ${service.externalName}`)
  if (connectsToPods(dependency, service)) return ok(`${key} is headless, so clients connect to its pods`)
  const mapped = ports.map(
    ({ port, protocol, targetPort }) =>
      `port ${port}${protocol === 'TCP' ? '' : `/${protocol}`} to targetPort ${targetPort}`,
  )
  return ok(`${key} sends ${joinWithLimit(mapped, 3) || 'no port'}`)
}

function policyStage(context: Context, resolution: Resolution, callers: readonly Verdict[]): Passed | undefined {
  const { dependency, results = [] } = resolution
  if (results.length + callers.length === 0) return undefined
  const accesses = servingBackends(results).map(({ access }) => access)
  if (accesses.length > 0 && accesses.every((access) => access?.kind === 'ok')) {
    const names = accesses
      .slice(0, 3)
      .flatMap(({ connection, policy }) => policy ?? (connection ? allowingPolicies(context, connection) : []))
      .map((policy) => printRef(policy))
    if (names.length === 0) return ok('no policy restricts it')
    const isEvaluated = dependency.http !== undefined && dependency.http.isSample !== true
    const isProxied =
      !isEvaluated &&
      requestRulePolicies(preparedPoliciesOf(context).base.policies).some((one) => names.includes(printRef(one)))
    return ok(
      `allowed by ${joinWithLimit([...new Set(names)], 3)}${isProxied ? '; HTTP and other request rules were not evaluated' : ''}`,
    )
  }
  const allowed = callers.filter(({ ends }) => ends.resolution.results?.some(({ access }) => access?.kind === 'ok'))
  if (allowed.length > 0)
    return ok(`allows ${joinWithLimit([...new Set(allowed.map(({ ends }) => clientNameOf(ends.resolution)))], 4)}`)
  if (results.length === 0) return undefined
  if (results.every(({ port }) => port === undefined))
    return { status: 'skipped', text: 'not checked, because no port is given' }
  if (dependency.entrance !== undefined && dependency.client.kind !== 'any')
    return { status: 'skipped', text: 'not reached' }
  const reasons: Partial<Record<Client['kind'], string>> = {
    any: 'no client is known; name a source to check one',
    proxy: 'the input does not show the pods of the proxy',
    workload: 'the input does not show the address of the client',
  }
  return {
    status: 'skipped',
    text: `not checked: ${reasons[dependency.client.kind] ?? 'the address of the client is not known'}`,
  }
}

/** The policies of the network plugin, and then that of the mesh. */
function allowingPolicies(given: Context, connection: EndpointConnection): readonly ObjectRef[] {
  const context = contextWithMesh(given)
  const { egress, ingress } = evaluateConnection(context, connection).answer
  const meta = meshVerdictOf(context, connection)?.meta
  return [
    ...[...egress.because, ...ingress.because].flatMap(({ object }) => object ?? []),
    ...(meta ? [refOf(meta)] : []),
  ]
}

function podsStage({ results = [], backends = [], service }: Resolution): Passed | undefined {
  const running = backends.filter((pod) => !isTerminated(pod))
  if (running.length === 0) {
    const listed = results.flatMap(({ endpoint, isReady }) =>
      isReady && endpoint.kind === 'address' ? printIp(endpoint.ip) : [],
    )
    if (service === undefined || service.type === 'ExternalName' || results.length === 0) return undefined
    if (results.some(({ endpoint }) => endpoint.kind === 'entity')) return ok('Cilium’s proxy on each node serves it')
    return ok(
      listed.length === 0
        ? 'its EndpointSlices have ready endpoints'
        : `its EndpointSlices list ${joinWithLimit([...new Set(listed)], 3)}`,
    )
  }
  if (running.every(isFromManifest))
    return {
      status: 'skipped',
      text: `the manifests define ${joinWithLimit([...new Set(running.map(describePod))], 3)}, but do not show readiness`,
    }
  const ready = running.filter(({ isReady }) => isReady).length
  return { status: ready === 0 ? 'skipped' : 'ok', text: `${ready} of ${pluralize(running.length, 'pod')} ready` }
}

/** A workload as `NAMESPACE/NAME`, and any other client with its kind. */
export function clientNameOf({ dependency: { client, from } }: Resolution): string {
  switch (client.kind) {
    case 'workload': {
      const { meta } = client.workload
      return `${meta.namespace}/${meta.kind === 'Pod' ? workloadOfPod(meta).name : meta.name}`
    }
    case 'outside':
      return client.name
    case 'api-server':
      return 'the API server'
    default:
      return printRef(refOf(from))
  }
}

export function targetNameOf({ name, dependency: { target, port, client }, pod, ports = [] }: Resolution): string {
  const number =
    port ??
    (client.kind !== 'any' && ports.length === 1
      ? ports[0]?.port
      : client.kind === 'proxy'
        ? client.backend.port
        : undefined)
  const text = name === undefined || pod !== undefined ? String(target) : keyOf(name)
  return number === undefined ? text : text.includes(':') ? `[${text}]:${number}` : `${text}:${number}`
}
