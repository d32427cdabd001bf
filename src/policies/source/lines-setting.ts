/** What a command on the lines gets from its caller. Objects are read only if the files do not decide it. */

import type { KnownPod } from '#flows/directory'
import type { ClusterDefaultApi } from '#objects/model/cluster-default'
import type { Labels } from '#objects/model/meta'
import type { SelectedPods } from '#policies/access/access'
import { checkFiles } from '#policies/check/check-files'
import type { ExampleCall, ExceptedPattern, ObjectFacts } from '#policies/check/known-ends'
import type { FilesClaim, FilesVerdict, TypedConnection } from '#policies/check/verdict'
import type { Pattern, PodsEnd } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import type { TargetSurroundings } from '#policies/reconcile/target'
import type { RowPart } from '#policies/store/lines/further-rows'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import type { WorkloadLine } from '#policies/store/lines/workload-line'
import type { AdoptedLines, Workspace } from '#policies/store/workspace'

export type LinesSetting = {
  /** The UTC date. */
  readonly today: string
  /** Set once the caller has read objects, also if it has found none. */
  readonly objects?: KnownObjects | undefined
  /** Set by a review, which knows the applied policies: whether one has a name, and whether it would outlast its deleted file. */
  readonly appliedOf?: (namespace: string) => Partial<TargetSurroundings>
  /** Set by a review, whose flows and items show whether a new line has its effect. No line is marked as unchecked then. */
  readonly isReviewed?: true
  /** Returns the command that allows, blocks or removes a connection in this directory. */
  readonly commandOf: (verb: 'allow' | 'block' | 'remove', connection: TypedConnection) => string
}

/** Returns what the objects show about some files. With `ends`, the caller asks only about connections between the pods of these namespaces. */
export type KnownObjects = (workspace: Workspace, ends?: readonly string[]) => KnownCluster

/** `isWhole` is false if some of its pods have other labels. */
export type SelectedWorkload = { readonly workload: WorkloadLine; readonly isWhole: boolean }

/** `kind` and `name` are those of its workload. */
export type WorkloadPod = Pick<WorkloadLine, 'namespace' | 'kind' | 'name'> & Pick<KnownPod, 'labels' | 'ports'>

/** `namespace` is the one whose policies get the rule. */
export type PlacedPart = RowPart & { readonly namespace: string }

/** Everything that a write learns from a cluster. */
export type KnownCluster = ObjectFacts & {
  /** Returns the workloads that have a pod with these labels. */
  readonly findSelected: (pods: SelectedPods) => readonly SelectedWorkload[]
  /** Returns the other applications that the selectors of a line match, as `NAMESPACE/NAME`. */
  readonly findUnrelated: (line: WorkloadLine) => readonly string[]
  /** Returns the running pods and the pod templates, without those on the host network. */
  readonly pods: () => readonly WorkloadPod[]
  /** Returns undefined if the input lacks the Namespace object. */
  readonly labelsOfNamespace: (namespace: string) => Labels | undefined
  /** Returns the calls with an end in a namespace that a setting declares, and that the user has not denied. */
  readonly declaredCallsOf: (namespace: string) => readonly Pattern[]
  /** Returns the queries that the pods of a namespace need, whatever its `platform` line has. */
  readonly findResolvers: (namespace: string) => NonNullable<PlatformLine['dns']>
  /** Returns the API for the policy of `namespace *`. It throws a `QueryError` if the plugin has none. */
  readonly chooseDefaultApi: () => ClusterDefaultApi
  readonly platformOf: (namespace: string) => PlatformLine
  /** Returns the pattern with a workload in place of the address of each of its pods. */
  readonly resolvePodAddresses: (pattern: Pattern) => Pattern
  /** Says why the objects lack a workload. It is undefined if they have no workloads at all. */
  readonly problemOfEnd: (end: PodsEnd) => string | undefined
  /** Says that a pattern has the name or the port of a Service, and not those of its pods. */
  readonly problemOfServer: (pattern: Pattern) => string | undefined
  /** Returns the rules that a connection needs in these namespaces, with those for the tunnel of a mesh. */
  readonly partsOf: (pattern: Pattern, namespaces: readonly string[]) => readonly PlacedPart[]
  /** Returns the namespaces of the files in which a pattern can need a rule: those of its ends, and of its waypoints. */
  readonly namespacesWithRulesOf: (pattern: Pattern) => readonly string[]
  /** Returns one of these connections that the files allow, and that the `edited` files do not. It prefers one of present workloads. */
  readonly findLostCall: (edited: Workspace, connections: ExceptedPattern) => ExampleCall | undefined
  /** Returns the lines of a namespace with an earlier format, which agree with its rules. */
  readonly adoptedLinesOf: (namespace: string) => AdoptedLines
  /** Returns the files with these namespaces in the present format. No rule changes. */
  readonly convert: (namespaces: readonly string[]) => Workspace
}

/**
 * Thrown if the files alone do not decide a command. The caller then reads objects, and repeats it.
 * With `isRequired`, it cannot succeed without them.
 */
export class ObjectsNeeded extends Error {
  readonly isRequired: boolean
  constructor(isRequired: boolean) {
    super('the command needs the objects of the cluster')
    this.isRequired = isRequired
  }
}

/** Returns the setting for the steps that concern only one pattern. An address or a name can be that of a pod in any namespace. */
export function settingOfPattern(setting: LinesSetting, pattern: Pattern): LinesSetting {
  const { objects } = setting
  const ends = podEndsOf(pattern).map(({ namespace }) => namespace)
  return objects === undefined || ends.length < 2
    ? setting
    : { ...setting, objects: (workspace, own = ends) => objects(workspace, own) }
}

/** Returns what the objects show about these files. It throws `ObjectsNeeded` until the caller has read those. */
export function knownClusterOf({ objects }: LinesSetting, workspace: Workspace, isRequired = false): KnownCluster {
  if (objects === undefined) throw new ObjectsNeeded(isRequired)
  return objects(workspace)
}

/** Returns the verdict of the check. It throws `ObjectsNeeded` if objects that the caller has not read could improve it. */
export function verdictOf(setting: LinesSetting, workspace: Workspace, given: FilesClaim): FilesVerdict {
  const claim = { ...given, today: setting.today }
  const ofFiles = setting.objects === undefined ? checkFiles(workspace, claim) : undefined
  return ofFiles?.status === 'ready' ? ofFiles : checkFiles(workspace, claim, knownClusterOf(setting, workspace))
}
