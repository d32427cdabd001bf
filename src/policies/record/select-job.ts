/** The selector of a job without labels. */
import type { LabelSelector, SelectorExpression } from '#objects/model/selector'
import type { PodOwner, PodOwners } from './pod-owners'

export const jobNameLabel = 'batch.kubernetes.io/job-name'

/** A Job with a fixed name has that as a label. Any other job is told from the labeled ones by lacking their labels. */
export function selectJob(
  { byLabel }: PodOwners,
  owner: PodOwner,
): { readonly selector: LabelSelector; readonly others: readonly PodOwner[] } | undefined {
  const isJob = ({ kind }: PodOwner): boolean => kind === 'Job' || kind === 'CronJob'
  const isNamed = ({ kind, hasRuns }: PodOwner): boolean => kind === 'Job' && !hasRuns
  if (!isJob(owner) || owner.labelSets.size === 0 || owner.name.length > 63) return undefined
  if (isNamed(owner))
    return { selector: { matchLabels: { [jobNameLabel]: owner.name }, matchExpressions: [] }, others: [] }
  const own = [...owner.labelSets.values()]
  const keyOf = ({ labelSets }: PodOwner): string | undefined => {
    const sets = [...labelSets.values()]
    const keys = Object.keys(sets[0] ?? {}).filter(
      (key) => sets.every((one) => key in one) && own.every((one) => !(key in one)),
    )
    return keys.find((key) => key.endsWith('/name')) ?? keys[0]
  }
  const jobs = (byLabel.get(owner.namespace) ?? []).filter((one) => one !== owner && isJob(one))
  const unlabeled = jobs.filter((one) => keyOf(one) === undefined)
  const names = unlabeled
    .filter(isNamed)
    .map(({ name }) => name)
    .sort()
  const matchExpressions: SelectorExpression[] = [
    { key: jobNameLabel, operator: 'Exists', values: [] },
    ...(names.length === 0 ? [] : [{ key: jobNameLabel, operator: 'NotIn', values: names } as const]),
    ...[...new Set(jobs.flatMap((one) => keyOf(one) ?? []))]
      .sort()
      .map((key) => ({ key, operator: 'DoesNotExist', values: [] }) as const),
  ]
  return { selector: { matchLabels: {}, matchExpressions }, others: unlabeled.filter((one) => !isNamed(one)) }
}
