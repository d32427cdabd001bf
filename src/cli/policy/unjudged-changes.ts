/** Names the changed files that the review of a change has left out, so that it never passes over one in silence. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { sortedJson } from '#base/json'
import { joinWithLimit } from '#base/text'
import { templateGaps } from '#objects/manifests/gaps/template-objects'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { parseInput } from '#policies/assessment/workspace'
import { type Difference, onlyIn } from '#policies/change/compare-sides'
import type { ChangeSide } from '#policies/change/side'
import { contentOf, isNetworkPolicy, keyOfObject, namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import { reviewFinding } from '#policies/findings/review-findings'
import { versionsOf } from '#policies/needs/deployed-objects'
import { type GroupedRepository, isUnplaced } from '#sources/policies/group-pieces'
import type { TreePair } from '#sources/policies/pair-trees'
import { digestOf } from '#sources/render-cache'
import { isTemplate } from '#sources/repository/apply-gitops'
import { isWithin } from '#sources/repository/boundary'
import { settingsFileName } from '#sources/repository/settings'
import { readTemplateFiles, type TemplateFile } from '#sources/repository/template-files'
import { join, relative } from '#system/paths'

type ObjectInFile = { readonly file: string; readonly object: RawObject }

const workloadKind = /^(?:Deployment|StatefulSet|DaemonSet|CronJob|Rollout)$/

/**
 * Warns of the changed files that the review has not judged.
 * `differences` has one element for each deployment that was judged.
 */
export function unjudgedChanges(
  base: GroupedRepository,
  head: GroupedRepository,
  differences: readonly Difference[],
  namespace: string | undefined,
): readonly Finding[] {
  const files = new Set([
    ...unjudgedPolicies(base, head, differences, namespace),
    ...unjudgedWorkloads(base, head, differences, namespace),
  ])
  const ofTemplates = changedTemplates(base, head)
  if (files.size === 0) return ofTemplates
  const message = `changed but not judged, because nothing shows that this cluster gets that version: ${joinWithLimit([...files], 5)}. If it does, review the directory that deploys it`
  return [reviewFinding('review.not-read', { message }), ...ofTemplates]
}

function changedTemplates(base: GroupedRepository, head: GroupedRepository): readonly Finding[] {
  const files = [base, head]
    .flatMap((repository) => writtenIn(repository, undefined))
    .filter(({ object, file }) => templateGaps(object).length > 0 && textOf(base, file) !== textOf(head, file))
    .map(({ file }) => file)
  if (files.length === 0) return []
  const message = `changed, and not read: the OpenShift Template in ${joinWithLimit([...new Set(files)], 5)}. Review the output of oc process`
  return [reviewFinding('review.not-read', { message })]
}

/** Returns a warning if the change adds, edits or deletes a template file with policies or workloads. */
export async function changedTemplateFiles(
  base: GroupedRepository,
  head: GroupedRepository,
): Promise<readonly Finding[]> {
  const [old = [], next = []] = await Promise.all([base, head].map(({ layout }) => layout && readTemplateFiles(layout)))
  const keyOf = ({ name, text }: TemplateFile): string => digestOf(name, text)
  const names = new Set([...onlyIn(old, next, keyOf), ...onlyIn(next, old, keyOf)].map(({ name }) => name))
  if (names.size === 0) return []
  const message = `changed, and not read: ${joinWithLimit([...names], 5)}. Render the templates of both versions, and review the results`
  return [reviewFinding('review.not-read', { message })]
}

function unjudgedWorkloads(
  base: GroupedRepository,
  head: GroupedRepository,
  differences: readonly Difference[],
  namespace: string | undefined,
): readonly string[] {
  const workloadsIn = (repository: GroupedRepository): readonly ObjectInFile[] =>
    writtenIn(repository, namespace).filter(({ object }) => workloadKind.test(object.kind))
  const judged = differences.flatMap((one) => versionsOf(one.head.deployed)).flatMap(({ objects }) => objects)
  const judgedFiles = new Set(judged.map(({ origin }) => origin.file))
  const added = onlyIn(workloadsIn(head), workloadsIn(base), ({ object }) => keyOfObject(object))
  return added.filter(({ object }) => !judgedFiles.has(object.origin.file)).map(({ file }) => file)
}

function unjudgedPolicies(
  base: GroupedRepository,
  head: GroupedRepository,
  differences: readonly Difference[],
  namespace: string | undefined,
): readonly string[] {
  // A policy with a variable has an item of its own.
  const policiesIn = (repository: GroupedRepository): readonly ObjectInFile[] =>
    writtenIn(repository, namespace).filter(({ object }) => isNetworkPolicy(object) && !isTemplate(object))
  const before = groupBy(policiesIn(base), ({ object }) => contentOf(object))
  const after = groupBy(policiesIn(head), ({ object }) => contentOf(object))
  // Several overlays can render one policy, and a file that only moves changes no count.
  const changed = [...before, ...after].flatMap(([content, written]) =>
    before.get(content)?.length === after.get(content)?.length ? [] : written,
  )
  if (changed.length === 0) return []
  const judged = differences.flatMap(changedManifestsOf)
  const judgedRules = new Set(judged.map(rulesOf))
  const judgedFiles = new Set(judged.map(({ origin }) => origin.file))
  // The rules of a chart can name its namespace, which is filled in only when it is judged.
  const isJudged = ({ object }: ObjectInFile): boolean =>
    judgedRules.has(rulesOf(object)) || (isUnplaced(object) && judgedFiles.has(object.origin.file))
  const unjudged = changed.filter((one) => !isJudged(one))
  const edited = unjudged.filter(({ file }) => textOf(base, file) !== textOf(head, file))
  return (edited.length > 0 ? edited : unjudged).map(({ file }) => file)
}

function textOf(repository: GroupedRepository, file: string): string | undefined {
  return repository.textOf(join(repository.root, file))
}

function writtenIn({ entryPoints, root }: GroupedRepository, namespace: string | undefined): readonly ObjectInFile[] {
  const isInScope = (object: RawObject): boolean =>
    namespace === undefined || isUnplaced(object) || (namespaceOf(object) ?? namespace) === namespace
  return entryPoints
    .filter(({ isRelated }) => isRelated)
    .flatMap(({ pieces }) =>
      pieces
        .flatMap(({ objects }) => objects)
        .filter(isInScope)
        .map((object) => ({ file: relative(root, object.origin.file), object })),
    )
}

function changedManifestsOf({ base, head }: Difference): readonly RawObject[] {
  const before = manifestsIn(base)
  const after = manifestsIn(head)
  const keyOf = (policy: RawObject): string => `${refOfManifest(policy).name} ${contentOf(policy)}`
  return [...onlyIn(before, after, keyOf), ...onlyIn(after, before, keyOf)]
}

function manifestsIn({ workspace }: ChangeSide): readonly RawObject[] {
  return [...workspace].flatMap(([namespace, input]) => [...parseInput(namespace, input).manifests.values()])
}

const rulesOf = ({ value }: RawObject): string => sortedJson([value.spec, value.specs])

export function changedSettings({ baseSettings }: TreePair): readonly Finding[] {
  if (baseSettings === undefined) return []
  const message = `${settingsFileName} changes, and both sides were read with that of the base and any added paths. If the change depends on another new setting, merge that first`
  return [reviewFinding('review.not-read', { message })]
}

/**
 * Warns of changed files that are neither manifests nor values.
 * A YAML file without objects can be the input of a generator, such as the list from which an ApplicationSet installs charts.
 */
export function changedInputs(base: GroupedRepository, head: GroupedRepository): readonly Finding[] {
  const names = [...new Set([...inputsOf(base), ...inputsOf(head)])].filter(
    (name) => digestOf(textOf(base, name)) !== digestOf(textOf(head, name)),
  )
  if (names.length === 0) return []
  const message = `changed, and not read as a manifest or as values: ${joinWithLimit(names, 5)}. If a pipeline renders manifests from such a file, review that render`
  return [reviewFinding('review.not-read', { message })]
}

function inputsOf(repository: GroupedRepository): readonly string[] {
  const { separateFiles, pieces, root, directory } = repository
  const valueFiles = pieces.flatMap(({ by, values }) => [
    ...(by?.release?.valueFiles ?? []).map((file) => join(root, file)),
    ...(values?.given ?? []),
  ])
  const read = new Set(valueFiles.map((file) => relative(root, file)))
  const names = separateFiles
    .filter((file) => /\.ya?ml$/.test(file) && isWithin(directory, file))
    .map((file) => relative(root, file))
  const isManifestOrEmpty = (text: string): boolean =>
    /^\ufeff?(?:- +|\{)?["']?apiVersion\b/m.test(text) || !/^[^#\n]*\w/m.test(text)
  return names.filter((name) => !read.has(name) && !isManifestOrEmpty(textOf(repository, name) ?? ''))
}
