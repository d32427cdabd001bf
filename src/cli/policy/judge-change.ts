/** Judges a change for one cluster: reads both sides of a change, and the record only if they differ. */

import { badArgument, Failure } from '#base/failure'
import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { badRequest } from '#diagnosis/context/query-error'
import { isCaptureGap } from '#flows/capture-gaps'
import { type Directory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { type AccountEntry, needsRecord } from '#policies/change/account'
import { withoutArrivingPolicies } from '#policies/change/arriving-policies'
import { compareSides, type Difference, isEmpty } from '#policies/change/compare-sides'
import { type RenderScope, withSettledObjects } from '#policies/change/render-scope'
import { type ChangeReview, noChange, queryChange } from '#policies/change/review-change'
import { type ChangeSide, type SideFiles, sideOf, toleratingErrors } from '#policies/change/side'
import { policiesByName } from '#policies/files/deployed-state'
import { createPolicyParser } from '#policies/files/policy-parser'
import { reviewFinding } from '#policies/findings/review-findings'
import type { ReviewOptions } from '#policies/review/close-namespaces'
import type { Choices } from '#policies/review/decide/choose-items'
import { objectNotes } from '#policies/review/review-notes'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { wordLeftOver } from '#policies/words/account-words'
import { accountForChange, type ChangedFiles, readChangedFiles } from '#sources/policies/account/account-for-change'
import { operatorResourcesOf } from '#sources/policies/account/operator-resources'
import { readMarker } from '#sources/policies/cluster/marker'
import { withdrawnFoldersOf } from '#sources/policies/cluster/withdrawn-folders'
import { namespacesOfRepository } from '#sources/policies/deployed-pieces'
import { listAllUnread, unreadHostsOf } from '#sources/policies/list-unread'
import { type OpenOptions, openPolicies, type PolicyStore } from '#sources/policies/open-policies'
import { pairTrees, pathsInBase, type TreePair } from '#sources/policies/pair-trees'
import { openSettledSides, type SettledSides, type StorePair } from '#sources/policies/settled/open-settled'
import { basename, join, resolve } from '#system/paths'
import type { openFlowSource } from '../input/flow-source'
import { gapsOfBase, withPossibleDeletions } from './repairing-change'

export type ChangeSetting = {
  readonly base: string
  readonly directory: string
  readonly namespace: string | undefined
  /** Repeats the review without its base and its decisions. */
  readonly command: string
  /** The options for charts, which a command on the lines takes too. */
  readonly lineOptions: string
  readonly choices: Choices
  readonly isUnrecorded: boolean
  readonly context: Context
  readonly reading: OpenOptions
  readonly openRecord: () => Promise<{
    readonly source: Awaited<ReturnType<typeof openFlowSource>>
    readonly request: ReviewOptions
  }>
}

export type OpenedChange = {
  readonly files: ChangedFiles
  readonly stores: StorePair
  readonly scope: RenderScope | undefined
}

/** `warnings` are the problems of the record. */
export type JudgedChange = Pick<ChangeSetting, 'directory' | 'base' | 'command' | 'lineOptions'> & {
  readonly review: ChangeReview
  readonly warnings: readonly Finding[]
  readonly written: readonly string[]
  readonly unreadHosts: readonly string[]
}

export async function openChange(setting: ChangeSetting): Promise<OpenedChange> {
  const trees = await pairTrees(setting.base, setting.directory)
  const { stores, scope } = await openSides(trees, setting)
  return { stores, scope, files: await readChangedFiles([stores[0].repository, stores[1].repository]) }
}

export async function judgeChange(
  setting: ChangeSetting,
  { files, stores, scope }: OpenedChange,
): Promise<JudgedChange> {
  const { context, namespace, isUnrecorded, directory, command, lineOptions } = setting
  const [base, head] = stores
  const unreadHosts = setting.reading.download ? [] : unreadHostsOf(head.repository)
  const place = { directory, command, lineOptions, base: setting.base, unreadHosts }
  const namesIn = ({ workloads, pods }: Directory): readonly string[] => {
    const running = [...workloads, ...pods].flatMap((one) => one.namespace || [])
    const written = stores.flatMap(({ repository }) => namespacesOfRepository(repository))
    const typed = namespace === undefined ? namespacesWithLines(head, written[0] ?? running[0]) : []
    const all = [...new Set([...running, ...written, ...typed])].sort()
    if (namespace === undefined) return all
    return all.includes(namespace) ? [namespace] : []
  }
  const hasApplied = policiesByName(context.cluster).size > 0 && !setting.reading.isOwnCluster
  const settled = new Set(head.repository.entryPoints.flatMap(({ settledKeys }) => settledKeys))
  const withCluster = (side: ChangeSide): ChangeSide => withSettledObjects(side, context.cluster, settled)
  const withdrawnFolders = withdrawnFoldersOf(head.repository)
  const complete = (review: ChangeReview): ChangeReview => ({
    ...withLeftOver(review),
    ...(scope && { renderScope: scope }),
    ...(withdrawnFolders.length > 0 && { withdrawnFolders }),
  })
  const errors = new Set<string>()
  const differences = new Map<string, Difference>()
  const compare = (names: readonly string[]): Difference =>
    getOrAdd(differences, names.join(), () => {
      const written = withCluster(sideOf(toleratingErrors(filesOfBase(base), errors), names))
      const after = withCluster(sideOf(filesOf(head), names))
      const before = withoutArrivingPolicies(written, after, hasApplied ? context.cluster : undefined)
      const gaps = gapsOfBase(before, after, context.cluster)
      const unrendered = [...new Set(gaps.map(({ name }) => name))].sort()
      if (gaps.length > 0) errors.add(`it does not render ${joinWithLimit(unrendered, 5)}`)
      return compareSides(before, withPossibleDeletions(after, before, gaps, context.cluster))
    })
  const accountOf = (names: readonly string[]): readonly AccountEntry[] => {
    const judged = [compare(names)]
    return accountForChange([base.repository, head.repository], files, {
      judged: errors.size > 0 ? undefined : judged,
      namespace,
    })
  }
  const ofObjects = directoryOfCluster(context.cluster)
  const listed = context.hasObjects ? namesIn(ofObjects) : []
  if (listed.length > 0 && isEmpty(compare(listed)) && errors.size === 0) {
    const account = accountOf(listed)
    const unchanged = { ...noChange, account, ...(isUnrecorded && { isUnrecorded, findings: objectNotes(context) }) }
    // Only the policies of a namespace show whether something that was not understood matters there.
    if (account.every(({ namespaces }) => namespaces.length === 0))
      return { ...place, review: complete(unchanged), warnings: [], written: [] }
  }

  const { source, request } = await setting.openRecord()
  const known = joinDirectories(ofObjects, source.directory)
  const names = namesIn(known)
  if (names.length === 0)
    throw badArgument(
      `neither the files nor the cluster have ${namespace === undefined ? 'a namespace' : `the namespace ${namespace}`}`,
    )
  const account = accountOf(names)
  const query = queryChange(
    context,
    compare(names),
    { ...request, ...setting.choices, namespace, account, isBaseUnknown: errors.size > 0 && !hasApplied },
    known,
  )
  const ofFlows = await source.read(query.add)
  const { edited, result } = query.finish(ofFlows)
  if (edited !== undefined) await head.write(edited)
  const written = [...new Set([...(edited?.paths.keys() ?? [])].map((name) => head.filesOf(name).decisionsPath))]
  const consequence = hasApplied
    ? 'the change is compared with the applied policies'
    : 'a deleted policy is not noticed unless --context or --from supplies the applied policies'
  const ofBase = [...errors].map((error) =>
    reviewFinding('review.not-read', {
      message: `the base is incomplete, so ${consequence}: ${error}`,
    }),
  )
  const warnings = ofFlows.filter((finding) => !isCaptureGap(finding) && finding.severity !== 'info')
  return { ...place, review: complete({ ...result, findings: [...ofBase, ...result.findings] }), warnings, written }
}

/** Adds a warning for what was not understood and has no item. */
function withLeftOver(review: ChangeReview): ChangeReview {
  const { status, isUnrecorded, account, items, findings } = review
  const withItems = new Set(
    items.flatMap(({ facts: [situation] }) => (situation.kind === 'change-not-understood' ? situation.file : [])),
  )
  const warnings = wordLeftOver(account.filter(({ file }) => !withItems.has(file)))
  return {
    ...review,
    status: status === 'ready' && isUnrecorded && account.some(needsRecord) ? 'unknown' : status,
    findings: [...findings, ...warnings.map((warning) => reviewFinding('review.not-read', warning))],
  }
}

async function openSides(trees: TreePair, { directory, reading, namespace }: ChangeSetting): Promise<SettledSides> {
  // The head has most files of the base.
  const parse = createPolicyParser(() => true)
  const common = { ...reading, parse, baseSettings: trees.baseSettings, rootName: basename(trees.head.root) }
  const inBase = (paths: readonly string[] | undefined): readonly string[] | undefined =>
    pathsInBase(paths, trees.base, trees.head)
  const ofBase = {
    ...common,
    laterMarker: readMarker(directory),
    tree: trees.base,
    values: inBase(reading.values),
    snapshots: inBase(reading.snapshots),
  }
  const ofHead = { ...common, tree: trees.head }
  const sides = await openSettledSides(trees, reading.isOwnCluster ? undefined : reading.applied, async (settled) => {
    const before = await openPolicies(trees.base.directory, { ...ofBase, settled }, namespace)
    return [before, await openPolicies(directory, { ...ofHead, settled, base: before.repository }, namespace)]
  })
  // Once they are merged, invalid settings would stop every review.
  if (trees.baseSettings !== undefined)
    await openPolicies(
      directory,
      { ...ofHead, settled: sides.settled, baseSettings: undefined, download: undefined },
      namespace,
    )
  return sides
}

/** The author of a change cannot repair its base, so an unreadable file there is tolerated like an invalid one. */
function filesOfBase(base: PolicyStore): SideFiles {
  const files = filesOf(base)
  const inputOf: SideFiles['inputOf'] = (namespace) => {
    try {
      return files.inputOf(namespace)
    } catch (error) {
      throw error instanceof Failure && error.code === 'input.unreadable' ? badRequest(error.message) : error
    }
  }
  return { ...files, inputOf }
}

function filesOf({ filesOf: inputOf, repository }: PolicyStore): SideFiles {
  const { root, textOf, isOwnCluster } = repository
  return {
    inputOf,
    prefixes: [join(resolve(root), '/'), join(root, '/')],
    textOf: (path) => textOf(join(root, path)),
    operatorResources: isOwnCluster ? operatorResourcesOf(repository) : [],
    allUnread: listAllUnread(repository),
  }
}

/** A namespace that a person has just typed has neither a policy nor a workload yet. Only its line names it. */
function namespacesWithLines({ filesOf }: StorePair[1], known = 'default'): readonly string[] {
  return ownFilesOf(filesOf(known).store).flatMap((file) => parseAccessOf(file).namespaces)
}
