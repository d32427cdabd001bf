/** The part of the applied review that a reader of only some namespaces may see. */
import type { AppliedConnection, AppliedReview } from '#wire/applied-record'

const generalNote = { text: 'This review may be incomplete. A cluster-wide token shows why.', namespace: null }

/** As with flows, one end of a connection is enough. Without `visible`, the reader sees everything. */
export function restrictReview(review: AppliedReview, visible: readonly string[] | undefined): AppliedReview {
  if (visible === undefined) return review
  const isVisible = ({ namespace }: { readonly namespace?: string | null }): boolean =>
    typeof namespace === 'string' && visible.includes(namespace)
  const hasVisibleEnd = ({ source, destination }: AppliedConnection): boolean =>
    isVisible(source) || isVisible(destination)
  return {
    time: review.time,
    namespaces: review.namespaces.filter(({ name }) => visible.includes(name)),
    blocked: review.blocked.filter(hasVisibleEnd).map((connection) => ({
      ...connection,
      denials: connection.denials.map((denial) => ({ ...denial, policies: denial.policies.filter(isVisible) })),
    })),
    notEnforced: review.notEnforced.filter(hasVisibleEnd),
    blockedOnPurpose: (review.blockedOnPurpose ?? []).filter(hasVisibleEnd),
    breaches: (review.breaches ?? [])
      .filter(({ namespaces }) => namespaces.some((name) => visible.includes(name)))
      .map((breach) => (breach.policies ? { ...breach, policies: breach.policies.filter(isVisible) } : breach)),
    forbiddenAccess: (review.forbiddenAccess ?? []).flatMap((access) => {
      const namespaces = access.namespaces.filter((name) => visible.includes(name))
      // The example of a wide guarantee can be in other namespaces.
      return namespaces.length === 0
        ? []
        : { ...access, namespaces, example: access.decision, policies: access.policies.filter(isVisible) }
    }),
    trials: review.trials.filter(isVisible),
    notes: [
      ...review.notes.filter(isVisible),
      ...(review.notes.some(({ namespace }) => namespace === null) ? [generalNote] : []),
    ],
  }
}
