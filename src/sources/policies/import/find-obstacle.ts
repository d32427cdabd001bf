/** The reasons for which a policy stays in its file, whatever its rules are. */

import { errorMessageOf } from '#base/failure'
import { printFinding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { isRecord, recordOf, recordsIn } from '#base/json'
import { memoize, once } from '#base/memoize'
import { QueryError } from '#diagnosis/context/query-error'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { deployerOf } from '#policies/apply/ownership'
import { policyObjectOf } from '#policies/apply/policy-object'
import { hookPhaseOf } from '#policies/files/deployed-state'
import { parsePolicies } from '#policies/files/parse-policies'
import { contentOf, inNamespace, refOfManifest } from '#policies/files/policy-manifest'
import { withoutPolicies } from '#policies/handwritten/delete-policy'
import type { StayReason } from '#policies/import/found-policy'
import { join, relative } from '#system/paths'
import { isTemplate } from '../../repository/apply-gitops'
import { realPathOf } from '../../repository/boundary'
import { validCluster } from '../deployed-objects'
import type { GroupedRepository } from '../group-pieces'
import { chainOf } from '../move/list-folder'
import type { Piece, Slot, TracedPolicy } from '../trace-policies'

type FileFacts = { readonly isGenerated: boolean; readonly findProblem: () => string | undefined }

/** One file can have thousands of policies. */
const factsOfFiles = memoize((_textOf: GroupedRepository['textOf']) => new Map<string, FileFacts>())

function factsOf({ textOf }: GroupedRepository, file: string): FileFacts {
  return getOrAdd(factsOfFiles(textOf), file, () => {
    const text = textOf(file) ?? ''
    return { isGenerated: hasGeneratedHeader(text), findProblem: once(() => findSyntaxProblem(file, text)) }
  })
}

/** Returns the reason if another program writes the policy, and so would restore it. */
export function findOtherWriter(
  repository: GroupedRepository,
  { object, source, slot }: TracedPolicy,
): StayReason | undefined {
  if (slot?.kind === 'chart') return { kind: 'chart', chart: slot.directory }
  if (source === undefined) return { kind: 'untraced' }
  if (factsOf(repository, object.origin.file).isGenerated) return { kind: 'generated', file: object.origin.file }
  const policy = policyObjectOf(source)
  const owner = deployerOf(policy, policy)
  return owner === undefined ? undefined : { kind: 'owned', owner }
}

/** The second form is the comment that `helm template` prints above each object. */
function hasGeneratedHeader(text: string): boolean {
  const [header = ''] = /^(?:[ \t]*(?:#.*|---)?\r?\n)*/.exec(text) ?? []
  const isMarked = /do not (?:edit|modify)|auto-?generated|(?:code|file|manifest)(?: is| was)? generated/i.test(header)
  return isMarked || /^# Source: \S+\/templates\//m.test(text)
}

/** `traced.object` is the policy as the cluster gets it, with its namespace. */
export function findObstacle(
  repository: GroupedRepository,
  piece: Piece,
  traced: TracedPolicy,
): StayReason | undefined {
  const { object, source } = traced
  const writer = findOtherWriter(repository, traced)
  if (writer !== undefined || source === undefined) return writer
  if (isTemplate(source) || isTemplate(object) || hasBracketedWord(object)) return { kind: 'placeholder' }
  const { file } = source.origin
  const text = repository.textOf(file) ?? ''
  const problem = factsOf(repository, file).findProblem() ?? findInvalidField(object)
  if (problem !== undefined) return { kind: 'invalid', problem }
  if (hookPhaseOf(recordOf(recordOf(object.value.metadata).annotations))) return { kind: 'hook' }
  if (isPatched(repository, piece, { ...traced, source })) return { kind: 'patched' }
  const isLink = realPathOf(file) !== join(realPathOf(repository.root), relative(repository.root, file))
  const isStuckInList = text.includes('items') && withoutPolicies(text, [source]) === undefined
  return isLink || isStuckInList ? { kind: 'not-removable' } : undefined
}

/** True for a value such as `<node>/32`, which a person or a script replaces. */
function hasBracketedWord({ value }: RawObject): boolean {
  return /"<[\w -]+>/.test(JSON.stringify([value.spec, value.specs], (key, own) => (key === 'description' ? '' : own)))
}

function findSyntaxProblem(file: string, text: string): string | undefined {
  try {
    parsePolicies(new Map([[file, text]]), file, '', { doubts: [] })
    return undefined
  } catch (error) {
    if (error instanceof QueryError) return errorMessageOf(error).split('\n')[0]
    throw error
  }
}

export function findInvalidField(policy: RawObject): string | undefined {
  if (validCluster(policy)) return undefined
  const { value, findings } = buildCluster([policy])
  const [gap] = value.gaps.values()
  const error = findings.find(({ severity }) => severity === 'error')
  return error === undefined
    ? gap?.message
    : printFinding(error)
        .replace(/^\w+: /, '')
        .split('\n')[0]
}

/** A patch that names the policy would fail or be idle without it. One that changes its rules would be lost. */
function isPatched(
  repository: GroupedRepository,
  piece: Piece,
  traced: TracedPolicy & { readonly source: RawObject },
): boolean {
  const { object, source, slot } = traced
  const overlays = piece.by?.overlays ?? []
  const specs = [...chainOf(slot).map(({ spec }) => spec), ...overlays.map(({ fields }) => fields)].map(recordOf)
  const added = specs.flatMap(({ commonLabels, labels }) => [
    commonLabels,
    ...recordsIn(labels).map(({ pairs }) => pairs),
  ])
  const keys = new Set(added.flatMap((pairs) => Object.keys(recordOf(pairs))))
  return contentWithout(source, keys) !== contentWithout(object, keys) || isNamedByPatch(repository, piece, source)
}

export function isNamedByPatch({ textOf }: GroupedRepository, piece: Piece, source: RawObject): boolean {
  const overlays = piece.by?.overlays ?? []
  const patches = [
    ...piece.slots.flatMap((one) => patchesOf(one, textOf)),
    ...overlays.flatMap((overlay) => overlay.patches.map((patch) => JSON.stringify(patch))),
  ]
  const { name } = refOfManifest(source)
  return patches.some((text) => text.includes(source.kind) && text.split(/\\n|[^\w.-]/).includes(name))
}

function patchesOf({ spec = {}, directory }: Slot, textOf: GroupedRepository['textOf']): readonly string[] {
  return [spec.patches, spec.patchesStrategicMerge, spec.patchesJson6902, spec.replacements].flat().flatMap((patch) => {
    const path = isRecord(patch) ? patch.path : patch
    const isPath = typeof path === 'string' && !path.includes('\n')
    return patch === undefined ? [] : JSON.stringify(patch) + ((isPath && textOf(join(directory, path))) || '')
  })
}

function contentWithout(policy: RawObject, keys: ReadonlySet<string>): string {
  const value = JSON.parse(JSON.stringify(policy.value), (field, own: unknown) =>
    field === 'matchLabels' && isRecord(own)
      ? Object.fromEntries(Object.entries(own).filter(([key]) => !keys.has(key)))
      : own,
  )
  return contentOf(inNamespace({ ...policy, value }, ''))
}
