/** Compares the applied policies with those of a directory, and decides which of them the directory may touch. */

import { clusterDefaultLabel } from '#objects/model/cluster-default'
import { enforcedPatternOf, isolationMark } from '#objects/model/deny-marks'
import { isOfPortolan } from '#policies/access/access-of'
import { ownerMark } from '#policies/files/policy-fate'
import type { WorkloadLine } from '#policies/store/lines/workload-line'
import { isOfBridge, rolloutLabel, trialLabel } from '#policies/trial/trial-marks'
import {
  deployerOf,
  fieldManagerOf,
  haveSameMarks,
  isCopy,
  isOwnedBy,
  markedDeployerOf,
  mergeMarks,
  type Owner,
  withLastApplied,
  withMarks,
  withOwner,
  withoutFieldManagers,
  withoutServerFields,
  withPlace,
} from './ownership'
import { effectOf } from './policy-effect'
import { hasRulesOf, type PolicyObject } from './policy-object'
import type { ReplacedPolicy } from './replaced-policies'

/** `policy print` splits a policy that is too large for kubectl. Each further part has the name of the whole in this annotation. */
export const partAnnotation = 'portolan.dev/part-of'

export type DirectoryPolicies = {
  readonly owner: Owner
  /** The further names under which this directory has applied policies. */
  readonly aliases: readonly string[]
  /** The keys of the policies that the cluster's manifests have outside the directory. An apply never deletes those. */
  readonly elsewhere?: ReadonlySet<string>
  /** The handwritten policies that an import has replaced with these files. */
  readonly replaced?: readonly ReplacedPolicy[]
  /** In the order of `policy print`. */
  readonly files: readonly PolicyObject[]
  /** The `workload` lines of the access files. */
  readonly workloads: readonly WorkloadLine[]
  /** By the key of a file's policy: what the repository deploys it with. */
  readonly deployers: ReadonlyMap<string, string>
  /** The namespaces of the directory, or those of `-n`. */
  readonly namespaces: readonly string[]
  /** Set if `-n` limits the apply to `namespaces`. */
  readonly isLimited: boolean
  /** The namespaces that are left out, because no review of them has been READY. */
  readonly unfinished?: readonly string[] | undefined
  /** Set if the cluster's access file has exempt lines, which outlast the line `namespace *`. */
  readonly hasExemptions?: boolean
  /** Set if it is limited to the deny policies of the guarantees. */
  readonly hasOnlyDenyPolicies?: true
  /** Takes over the policies of another owner, and deletes those that Portolan wrote for none. */
  readonly adopts: boolean
}

export type ComparedDirectory = DirectoryPolicies & {
  /** The namespaces that may lose their default deny. */
  readonly opened: readonly string[]
}

/** Without `before` it is a creation, and without `after` a deletion. `after` is the body of the write. */
export type PlannedChange = {
  readonly key: string
  readonly before: PolicyObject | undefined
  readonly after: PolicyObject | undefined
  /** `marks` are labels and annotations of the file. With `owner`, the cluster has the file already. */
  readonly differs: 'rules' | 'marks' | 'owner'
  /** Set if something else writes it. */
  readonly deployer?: string
  /** Set if another directory has applied it. */
  readonly otherOwner?: string
}

export type Differences = {
  /** The writes in the order of the files, and then the deletions. */
  readonly changes: readonly PlannedChange[]
  /** The policies of this directory's earlier bridge or trial. */
  readonly bridge: readonly PolicyObject[]
  /** Portolan wrote or applied them for no owner or for a former one, and these files lack them. */
  readonly strays: readonly PolicyObject[]
  /** The files lack them, and their deployer also deploys some of the files. */
  readonly prunable: readonly PolicyObject[]
  /** A person or another directory has applied them in the directory's namespaces, and they stay. */
  readonly unmanaged: readonly PolicyObject[]
  /** The applied policies that already equal their files. */
  readonly settled: readonly PolicyObject[]
}

export function onlyDenyPolicies(directory: DirectoryPolicies): DirectoryPolicies {
  return { ...directory, files: directory.files.filter(enforcedPatternOf), hasOnlyDenyPolicies: true }
}

export function compareWithFiles(applied: readonly PolicyObject[], directory: ComparedDirectory): Differences {
  const { files } = directory
  const byKey = new Map(applied.map((policy) => [policy.key, policy]))
  const deployers = deployersOfFiles(byKey, directory)
  const written = files.flatMap((file) => changeOf(byKey.get(file.key), file, directory, deployers.get(file.key)) ?? [])
  const fileKeys = new Set(files.map(({ key }) => key))
  const scope = {
    ...directory,
    fileKeys,
    activeDeployers: new Set(deployers.values()),
    formerOwners: new Set(files.flatMap(({ key }) => byKey.get(key)?.labels[ownerMark] ?? [])),
    compiledNamespaces: new Set(files.filter(isOfPortolan).map(({ namespace }) => namespace)),
    awaitsDeployer: written.some(({ deployer }) => deployer !== undefined),
  }
  const others = applied
    .filter(({ key }) => !fileKeys.has(key))
    .map((policy) => ({ policy, fate: fateOf(policy, scope) }))
  const withFate = (wanted: AppliedFate): readonly PolicyObject[] =>
    others.flatMap(({ policy, fate }) => (fate === wanted ? policy : []))
  const deleted = withFate('deleted').map(
    (before): PlannedChange => ({ key: before.key, before, after: undefined, differs: 'rules' }),
  )
  const writtenKeys = new Set(written.map(({ key }) => key))
  return {
    changes: [...written, ...deleted],
    bridge: withFate('bridge'),
    strays: withFate('stray'),
    prunable: withFate('prunable'),
    unmanaged: withFate('unmanaged'),
    settled: files.flatMap(({ key }) => (writtenKeys.has(key) ? [] : (byKey.get(key) ?? []))),
  }
}

/** A policy that the cluster lacks will come from the deployer of the other policies in its directory. */
function deployersOfFiles(
  applied: ReadonlyMap<string, PolicyObject>,
  { files, deployers: declared, adopts }: DirectoryPolicies,
): ReadonlyMap<string, string> {
  const directoryOf = ({ manifest }: PolicyObject): string => manifest.origin.file.replace(/[^/]*$/, '')
  const deployers = new Map(declared)
  const byDirectory = new Map<string, string>()
  for (const file of files) {
    const present = applied.get(file.key)
    const deployer = present && (adopts ? markedDeployerOf : deployerOf)(present, file)
    if (deployer === undefined) continue
    deployers.set(file.key, deployer)
    byDirectory.set(directoryOf(file), deployer)
  }
  for (const file of files.filter(({ key }) => !applied.has(key) && !deployers.has(key))) {
    const deployer = byDirectory.get(directoryOf(file))
    if (deployer !== undefined) deployers.set(file.key, deployer)
  }
  return deployers
}

function changeOf(
  before: PolicyObject | undefined,
  file: PolicyObject,
  { owner, aliases, adopts }: DirectoryPolicies,
  deployer: string | undefined,
): PlannedChange | undefined {
  const { key } = file
  const marks = mergeMarks(before, file)
  const hasRules = before !== undefined && hasRulesOf(before, file)
  if (deployer !== undefined) {
    // A deployer adds marks of its own, and can replace some.
    const hasMarks = Object.entries(file.annotations).every(
      ([name, value]) => !name.startsWith('portolan.dev/') || before?.annotations[name] === value,
    )
    return hasRules && hasMarks
      ? undefined
      : { key, before, after: file, differs: hasRules ? 'marks' : 'rules', deployer }
  }
  const ownerId = before?.labels[ownerMark]
  const isSame = hasRules && haveSameMarks(before, marks)
  const isOwn = before !== undefined && isOwnedBy(before, [owner.text, ...aliases])
  // Without a deployer, `--adopt` is given if the policy has such a manager.
  const hasManager = before !== undefined && fieldManagerOf(before) !== undefined
  if (isSame && isOwn && !hasManager) return undefined
  const ownMarks = withLastApplied(withPlace(withOwner(marks, owner), file), file)
  const after = withMarks(file, ownMarks, before ?? withoutServerFields(file))
  const isForeign = ownerId !== undefined && !isOwn && !adopts
  return {
    key,
    before,
    after: hasManager ? withoutFieldManagers(after) : after,
    differs: isSame ? 'owner' : hasRules ? 'marks' : 'rules',
    ...(isForeign && { otherOwner: before?.annotations[ownerMark] ?? ownerId }),
  }
}

type AppliedFate = 'stays' | 'deleted' | 'bridge' | 'stray' | 'prunable' | 'unmanaged'

type ApplyScope = ComparedDirectory & {
  readonly fileKeys: ReadonlySet<string>
  readonly activeDeployers: ReadonlySet<string>
  /** The ids of the owners that have applied a policy of these files. */
  readonly formerOwners: ReadonlySet<string>
  /** The namespaces in which the files have a policy of Portolan's. Only one directory can have those. */
  readonly compiledNamespaces: ReadonlySet<string>
  /** Set if the cluster lacks a change that only a deployer may write. */
  readonly awaitsDeployer: boolean
}

/** True if an import has replaced this policy, and its successors exist by the end of the apply. */
function isReplaced(policy: PolicyObject, deployer: string | undefined, scope: ApplyScope): boolean {
  const { replaced = [], compiledNamespaces, awaitsDeployer } = scope
  const isNamed = replaced.some((one) => one.key === policy.key && (deployer ?? one.deployer) === one.deployer)
  return isNamed && !awaitsDeployer && compiledNamespaces.has(policy.namespace)
}

/** True if the owner of a policy was probably this directory under another name, such as before a transfer of its repository. */
function isOfFormerOwner(policy: PolicyObject, { formerOwners, compiledNamespaces }: ApplyScope): boolean {
  const id = policy.labels[ownerMark]
  if (id === undefined) return false
  const isGenerated = isOfPortolan(policy) || isOfBridge(policy) || rolloutLabel in policy.labels
  return formerOwners.has(id) || (isGenerated && policy.namespace !== '' && compiledNamespaces.has(policy.namespace))
}

/** True if the files have had this policy, although they have nothing left in its namespace. */
function isReopened({ namespace, labels }: PolicyObject, { opened, hasExemptions = false }: ApplyScope): boolean {
  if (namespace !== '') return opened.includes(namespace)
  return clusterDefaultLabel in labels && (hasExemptions || opened.includes('*'))
}

/** The fate of an applied policy that the files lack. */
function fateOf(policy: PolicyObject, scope: ApplyScope): AppliedFate {
  const { namespace, labels, annotations } = policy
  if (scope.unfinished?.includes(namespace) || scope.elsewhere?.has(policy.key)) return 'stays'
  const isInDirectory = scope.namespaces.includes(namespace)
  if (isCopy(policy)) return isInDirectory ? 'unmanaged' : 'stays'
  const isOwn = isOwnedBy(policy, [scope.owner.text, ...scope.aliases])
  const isLeft = !isOwn && isOfFormerOwner(policy, scope)
  const ownerId = isLeft ? undefined : labels[ownerMark]
  const isOwnDenial = enforcedPatternOf(policy) !== undefined || (isOfBridge(policy) && effectOf(policy) === 'denies')
  if (scope.hasOnlyDenyPolicies && !isOwnDenial) return 'stays'
  const deployer = (isOfBridge(policy) ? markedDeployerOf : deployerOf)(policy)
  if (isInDirectory && (isOwn || !(ownerMark in labels)) && isReplaced(policy, deployer, scope)) return 'deleted'
  // Someone has edited it with another tool, or has moved it there. Only the user knows which.
  if (isOwn && isInDirectory && deployer !== undefined && markedDeployerOf(policy) === undefined)
    return scope.adopts ? 'deleted' : 'stray'
  if (deployer !== undefined) return isInDirectory && scope.activeDeployers.has(deployer) ? 'prunable' : 'stays'
  // The other directory can still exist, so only the user can give up its policies.
  if (isLeft && !scope.adopts) return isInDirectory ? 'stray' : 'stays'
  if (isOfBridge(policy) || rolloutLabel in labels) {
    // An apply with -n can have copied a cluster-wide policy.
    if (isOwn) return isInDirectory || !scope.isLimited || namespace === '' ? 'bridge' : 'stays'
    return isInDirectory && (ownerId === undefined || scope.adopts) ? 'bridge' : 'stays'
  }
  if (scope.isLimited && !isInDirectory) return 'stays'
  if (isOwn) return 'deleted'
  if (ownerId !== undefined) return isInDirectory ? 'unmanaged' : 'stays'
  const whole = annotations[partAnnotation]
  if (whole !== undefined && scope.fileKeys.has(policy.key.replace(/[^/ ]*$/, () => whole))) return 'deleted'
  if (trialLabel in labels || isolationMark in labels) return 'stays'
  if (!isOfPortolan(policy) && !isLeft) return isInDirectory ? 'unmanaged' : 'stays'
  const guaranteed = enforcedPatternOf(policy)?.split(' ') ?? []
  const isConcerned =
    isInDirectory ||
    isReopened(policy, scope) ||
    guaranteed.some((end) => scope.namespaces.includes(end.split('/')[0] ?? ''))
  if (!isConcerned && !scope.hasOnlyDenyPolicies) return 'stays'
  return scope.adopts ? 'deleted' : 'stray'
}
