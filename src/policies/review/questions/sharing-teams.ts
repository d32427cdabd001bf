/** The teams that an item concerns beside its owners, because several namespaces share it and only one of them lists it. */

import { type TeamSources, teamOf } from '#policies/items/teams'
import type { NamespaceReport } from '../report-namespace'
import type { QuestionItem } from './question'

export function sharingTeamsOf(
  sources: TeamSources,
  reports: readonly NamespaceReport[],
  items: readonly QuestionItem[],
): readonly string[] {
  const shared = items.filter(({ connections }) => connections.length === 0)
  const isConcerned = ({ affectsStatus, sharedItems }: NamespaceReport): boolean =>
    shared.some(({ id, section }) => (section === 'baseline' ? affectsStatus : sharedItems.includes(id)))
  return reports.filter(isConcerned).map(({ namespace }) => teamOf(sources, namespace))
}
