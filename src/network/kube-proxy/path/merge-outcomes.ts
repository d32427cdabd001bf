/** Merges the outcomes of all backends into one result, with the full steps of one outcome per verdict. */
import { groupBy } from '#base/group-by'
import { roundShare } from '#network/netfilter/trace/outcomes/flatten-hops'
import type { OneWayPath, PathStep } from '#objects/model/path'
import type { Reason, Verdict, VerdictKind } from '#objects/model/trace'
import type { PathOutcome } from './path-outcome'

export type MergedOutcome = {
  readonly leg: OneWayPath
  /** The outcome whose reply and node state are printed: the first allowed one. */
  readonly followed: PathOutcome | undefined
}

/** From worst to best. The merged verdict is the worst of the outcomes. */
const worst: readonly VerdictKind[] = ['unknown', 'dropped', 'denied', 'rejected', 'allowed']

/** `backend` selects the outcome to follow when there are several. */
export function mergeOutcomes(outcomes: readonly PathOutcome[], backend: string | undefined): MergedOutcome {
  const groups = groupBy(outcomes, ({ verdict }) => `${verdict.kind} ${verdict.because[0].code}`)
  const chosen = [...groups.values()].map((group) => ({
    outcome: group.find((one) => isFor(one, backend)) ?? group[0],
    share: sumOf(group),
  }))
  const wanted = chosen.find(({ outcome }) => isFor(outcome, backend))?.outcome
  const followed =
    wanted ?? chosen.find(({ outcome }) => outcome.verdict.kind === 'allowed')?.outcome ?? chosen[0]?.outcome
  const shown = backend !== undefined && wanted !== undefined ? [wanted] : chosen.map(({ outcome }) => outcome)
  return {
    leg: { steps: joinSteps(shown), verdict: joinVerdicts(chosen), targets: targetsOf(outcomes) },
    followed,
  }
}

function isFor({ target, steps }: PathOutcome, backend: string | undefined): boolean {
  return backend !== undefined && (target ?? steps.at(-1)?.packet.destination) === backend
}

function sumOf(outcomes: readonly PathOutcome[]): number {
  return outcomes.reduce((sum, { share }) => sum + share, 0)
}

function joinSteps(outcomes: readonly PathOutcome[]): readonly PathStep[] {
  return [...new Set(outcomes.flatMap(({ steps }) => steps))]
}

type Part = { readonly outcome: PathOutcome; readonly share: number }

function joinVerdicts(parts: readonly Part[]): Verdict {
  const total = parts.reduce((sum, { share }) => sum + share, 0)
  const sorted = [...parts].sort(
    (a, b) => worst.indexOf(a.outcome.verdict.kind) - worst.indexOf(b.outcome.verdict.kind),
  )
  const [first] = sorted
  if (first === undefined)
    return { kind: 'unknown', because: [{ code: 'path.no-way', sentence: 'no packet takes this path' }] }
  if (sorted.length === 1) return first.outcome.verdict
  const reasons = sorted.flatMap(({ outcome, share }): readonly Reason[] =>
    outcome.verdict.because.map((reason, at) =>
      at > 0
        ? reason
        : { ...reason, sentence: `${roundShare((share / total) * 100)} % of connections: ${reason.sentence}` },
    ),
  )
  const [reason, ...rest] = reasons
  return { kind: first.outcome.verdict.kind, because: [reason ?? first.outcome.verdict.because[0], ...rest] }
}

function targetsOf(outcomes: readonly PathOutcome[]): OneWayPath['targets'] {
  const shares = new Map<string, number>()
  for (const { target, share, verdict } of outcomes)
    if (target !== undefined && verdict.kind === 'allowed') shares.set(target, (shares.get(target) ?? 0) + share)
  return [...shares].map(([address, share]) => ({ address, share: roundShare(share) }))
}
