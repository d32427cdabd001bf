/**
 * Leaves out what cannot affect a connection between pods: the applications and the NetworkPolicies of the other namespaces.
 * Such a policy applies only to the pods of its own namespace, and a Service selects only those.
 */

import { matchesGlob } from '#base/glob'
import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import { parseComponent } from '#objects/manifests/kinds/component'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { ExceptedPattern } from '#policies/check/known-ends'
import { isKubernetesPolicy, namespaceOf } from '#policies/files/policy-manifest'
import type { PlainDirectory, Rendering } from '#policies/files/rendering'
import { podEndsOf } from '#policies/patterns/pattern'
import type { KnownCluster, KnownObjects } from '#policies/source/lines-setting'
import type { NamespaceInput, Workspace } from '#policies/store/workspace'
import { listInput } from '#policies/store/workspace'

/** `ends` are the namespaces of the connection, as globs. If one has no workload, only all objects can show what the user means. */
export function objectsOfEnds(objects: readonly RawObject[], ends: readonly string[]): readonly RawObject[] {
  const workloads = objects.filter(isWorkload)
  const namespaces = [...new Set(workloads.flatMap((workload) => namespaceOf(workload) ?? []))]
  if (!ends.every((end) => namespaces.some((namespace) => matchesGlob(end, namespace)))) return objects
  return objects.filter((object) => {
    const namespace = namespaceOf(object)
    return namespace === undefined || hasEnd(ends, namespace) || !affectsOnlyItsNamespace(object)
  })
}

/** `ofEnds` knows only the result of `objectsOfEnds`. `ofAll` is called for the first question that can concern another namespace. */
export function knownObjectsOfEnds(
  ends: readonly string[],
  ofEnds: KnownObjects,
  ofAll: () => KnownObjects,
): KnownObjects {
  const clusterOfEnds = memoize((workspace: Workspace): KnownCluster => {
    const all = (): KnownCluster => ofAll()(workspace)
    const own = ofEnds(filesOfEnds(workspace, ends))
    // A denial can have its other end anywhere, and that end looks open without its policies.
    const isOfEnds = ({ pattern }: ExceptedPattern): boolean =>
      podEndsOf(pattern).every(({ namespace }) => ends.includes(namespace))
    return {
      ...own,
      reach(question) {
        const reached = own.reach(question)
        return reached.kind === 'none' || isOfEnds(question) ? reached : all().reach(question)
      },
      findLostCall(other, question) {
        const call = own.findLostCall(other, question)
        return call === undefined || isOfEnds(question) ? call : all().findLostCall(other, question)
      },
      findForwardedCall: (question) => (isOfEnds(question) ? own : all()).findForwardedCall(question),
      findWorkloads: (namespace, name) => (hasEnd(ends, namespace) ? own : all()).findWorkloads(namespace, name),
      hasMesh: () => all().hasMesh(),
      pods: () => all().pods(),
      addresses: () => all().addresses(),
      problemOfEnd: (end) => all().problemOfEnd(end),
      findResolvers: (namespace) => all().findResolvers(namespace),
      platformOf: (namespace) => all().platformOf(namespace),
      declaredCallsOf: (namespace) => all().declaredCallsOf(namespace),
      adoptedLinesOf: (namespace) => all().adoptedLinesOf(namespace),
      convert: (namespaces) => all().convert(namespaces),
    }
  })
  return (workspace, asked) =>
    asked?.every((end) => ends.includes(end)) ? clusterOfEnds(workspace) : ofAll()(workspace)
}

function hasEnd(ends: readonly string[], namespace: string): boolean {
  return ends.some((end) => matchesGlob(end, namespace))
}

function isWorkload({ kind, apiVersion }: RawObject): boolean {
  return apiVersion === 'apps/v1' && ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind)
}

/** A network component, such as the agent of a plugin, decides how every policy is enforced. */
function affectsOnlyItsNamespace(object: RawObject): boolean {
  if (!isWorkload(object))
    return isKubernetesPolicy(object) || (object.kind === 'Service' && object.apiVersion === 'v1')
  const { containers } = recordOf(recordOf(recordOf(object.value.spec).template).spec)
  return [containers].flat().every((container) => parseComponent(recordOf(container)) === undefined)
}

/** Each other namespace keeps its decisions. It also keeps its policies if one has another kind, which can show the plugin. */
function filesOfEnds(workspace: Workspace, ends: readonly string[]): Workspace {
  const entries = [...workspace].map(([namespace, input]) => {
    const { rendering } = input
    const isKept = rendering === undefined || hasEnd(ends, namespace) || hasOtherKinds(namespace, input)
    return [namespace, isKept ? input : { ...input, ...withoutFiles(rendering) }] as const
  })
  return new Map(entries)
}

function hasOtherKinds(namespace: string, input: NamespaceInput): boolean {
  return listInput(namespace, input).policies.some(
    ({ object }) => namespaceOf(object) === namespace && !isKubernetesPolicy(object),
  )
}

/** The versions of a workspace share the result, so that the assessor sees no change in it. */
const withoutFiles = memoize(
  ({ deployed }: Rendering | PlainDirectory): Pick<NamespaceInput, 'files' | 'rendering'> => ({
    files: new Map(),
    rendering: { doubts: [], deployed },
  }),
)
