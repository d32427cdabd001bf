/** The steps that bring the deny policies of the guarantees into the cluster. They belong to no namespace. */

import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import type { Cluster } from '#objects/model/cluster'
import { denyPoliciesOf } from '#objects/model/deny-marks'
import { denyKinds, groupOfKind } from '#policies/deny/deny-kinds'
import { resourceOfPolicy } from '#policies/deny/list-isolations'
import { haveSameMeaning, nameOfPolicy, policiesByName } from '#policies/files/deployed-state'
import type { DenyApply } from '#policies/review/apply-plan'
import type { ClusterReview } from '#policies/review/review-cluster'
import { parseInput } from '#policies/store/workspace'
import type { PolicyStore } from '../policies/open-policies'
import { isWithin } from '../repository/boundary'
import { type ApplyFlags, clusterOptions } from './trial-commands'

type DenySetting = {
  readonly review: ClusterReview
  readonly cluster: Cluster
  readonly store: Pick<PolicyStore, 'filesOf'>
  readonly flags: ApplyFlags
}

/** A policy that the cluster lacks. It has a `path` if kubectl can apply that file alone. */
type DuePolicy = { readonly kind: string; readonly path: string | undefined; readonly marks: readonly string[] }

export function planDenyApply(setting: DenySetting): DenyApply | undefined {
  const due = findDuePolicies(setting)
  const { cluster, flags, review } = setting
  const unpruned = review.outcome.assessment.leftOut.flatMap((one) =>
    one.isDropped && !one.isPruned ? one.policy : [],
  )
  // The files of one namespace need not have all of them.
  const dropped = (review.isCluster ? [...denyPoliciesOf(cluster).values()].flat() : []).filter((policy) =>
    unpruned.includes(nameOfPolicy(policy)),
  )
  if (due.length + dropped.length === 0) return undefined

  const kubectl = `kubectl${clusterOptions(flags)}`
  const paths = due.flatMap(({ path }) => path ?? [])
  const apply = `${kubectl} apply${paths.map(filenameOption).join('')}`
  const kinds = denyKinds.filter(({ name }) => due.some(({ kind }) => kind === name))
  return {
    isDue: due.length > 0,
    commands: due.length > 0 && paths.length === due.length ? [apply] : [],
    kinds: kinds.map((kind) => `${kind.kind} of ${groupOfKind(kind)}`),
    deployers: [...new Set(due.flatMap(({ marks }) => marks))].flatMap((mark) => {
      const tool = tools.get(mark.split(' ')[0] ?? '')
      return tool === undefined ? [] : { mark, tool }
    }),
    deletions: [...groupBy(dropped, ({ meta }) => resourceOfPolicy(cluster, meta))].map(
      ([resource, policies]) =>
        `${kubectl} delete ${resource}${policies.map(({ meta }) => shellCommand` ${meta.name}`).join('')}`,
    ),
  }
}

/** Returns kubectl's option for one path, after a space. kubectl reads the value as a line of CSV. */
export function filenameOption(path: string): string {
  const field = /[",\n]/.test(path) ? `"${path.replaceAll('"', '""')}"` : path
  // PowerShell splits a word that starts with a quote and needs both kinds of quotes.
  return field !== path && /['‘-‛]/.test(path) ? shellCommand` --filename=${field}` : shellCommand` -f ${field}`
}

/** By the kind in the mark of a deployer. */
const tools: ReadonlyMap<string, 'Argo CD' | 'Flux'> = new Map([
  ['Application', 'Argo CD'],
  ['Kustomization', 'Flux'],
])

function findDuePolicies({ review, store, cluster }: DenySetting): readonly DuePolicy[] {
  const inFiles = new Set<string>()
  const due: DuePolicy[] = []
  // The namespace that has just written a file knows best what deploys it.
  for (const namespace of new Set([...review.paths.keys(), ...review.workspace.keys()])) {
    const input = review.workspace.get(namespace)
    if (input === undefined || input.isApplied) continue
    const parsed = parseInput(namespace, input)
    for (const policy of [...denyPoliciesOf(parsed.cluster).values()].flat()) {
      const name = nameOfPolicy(policy)
      if (inFiles.has(name)) continue
      inFiles.add(name)
      if (haveSameMeaning(policy, policiesByName(cluster).get(name))) continue
      const { pathOf, pieces } = store.filesOf(namespace)
      const path = pathOf(parsed.manifests.get(name)?.origin.file ?? '')
      const holding = pieces.filter(({ slots }) => slots.some(({ directory }) => isWithin(directory, path)))
      const marks = holding.flatMap(({ by }) => by?.owner ?? [])
      const isAlone = marks.length === 0 && holding.every(({ isOwn }) => isOwn)
      due.push({ kind: policy.meta.kind, path: isAlone ? path : undefined, marks })
    }
  }
  return due
}
