/** Checks the deployable units of a repository separately, and reports a finding that several units share once. */
import type { Problem } from '#analysis/service/group-by-cause'
import { severityRank } from '#analysis/service/group-by-cause'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { type Context, createContext } from '../context'
import { withEngineOf } from '../policy/diff'
import { type CheckRequest, type CheckResult, isGap, summarize } from './check'
import { queryChange } from './check-change'
import { type Found, findProblems, type Steps } from './find-problems'
import { indexObjects } from './suppression'
import { weighAbsence } from './weigh-absence'

export type UnitContext = { readonly name: string; readonly context: Context }
export type Tree = {
  readonly units: readonly UnitContext[]
  readonly skipped: NonNullable<CheckResult['units']>['skipped']
}

/** With `base`, the result has only what the change from `base` to `tree` introduces. */
export function* queryUnits(tree: Tree, request: CheckRequest, base?: Tree): Steps<CheckResult> {
  const results: CheckResult[] = []
  const empty = createContext({})
  // Two trees of one unit each are the same deployment, whatever their layout.
  const isPair = base?.units.length === 1 && tree.units.length === 1 && tree.skipped.length + base.skipped.length === 0
  for (const { name, context } of tree.units) {
    yield `checking ${name}`
    if (base === undefined) {
      const found = yield* findProblems(context, request.namespace)
      results.push(
        summarize(
          context,
          found.map((one) => weighAbsence(context, one)),
          request,
        ),
      )
      continue
    }
    const old = base.units.find((one) => isPair || one.name === name)?.context
    const before = withEngineOf(old ?? createContext({ cluster: empty.cluster }, context.options), context)
    // If a reference of an existing object stops matching, the change is the cause.
    const existing = indexObjects(before.cluster)
    const weigh = (side: Context, found: Found): Found =>
      found.problem.object !== undefined && existing.has(printRef(found.problem.object))
        ? found
        : weighAbsence(side, found)
    results.push(yield* queryChange({ before, after: context, weigh }, request))
  }
  const findings = distinct(results.flatMap((result) => result.findings))
  const sum = (count: (result: CheckResult) => number): number => results.reduce((all, one) => all + count(one), 0)
  const count = (severity: Problem['severity']): number => findings.filter((one) => one.severity === severity).length
  const checked = {
    services: sum(({ checked }) => checked.services),
    pods: sum(({ checked }) => checked.pods),
    policies: sum(({ checked }) => checked.policies),
    routes: sum(({ checked }) => checked.routes),
    rulesets: 0,
  }
  const isBrokenByChange = tree.skipped.some(({ name }) => base?.units.some((one) => one.name === name))
  const isUnknown =
    isBrokenByChange ||
    findings.some((one) => isGap(one) && one.severity !== 'info') ||
    Object.values(checked).every((size) => size === 0)
  return {
    status: results.some(({ status }) => status === 'failed') ? 'failed' : isUnknown ? 'unknown' : 'ok',
    findings,
    summary: {
      errors: count('error'),
      warnings: count('warning'),
      notes: count('info'),
      suppressed: sum(({ summary }) => summary.suppressed),
    },
    checked,
    assumptions: [...new Set(results.flatMap(({ assumptions }) => assumptions))],
    skippedKinds: [...new Set(results.flatMap(({ skippedKinds = [] }) => skippedKinds))].sort(),
    units: { checked: tree.units.map(({ name }) => name), skipped: tree.skipped },
    ...(base !== undefined && {
      change: {
        resolved: distinct(results.flatMap(({ change }) => change?.resolved ?? [])),
        existing: sum(({ change }) => change?.existing ?? 0),
        connections: results.flatMap(({ change }) => change?.connections ?? []),
      },
    }),
  }
}

/** Overlays give one source object different namespaces, so the source position identifies a finding. */
function distinct(problems: readonly Problem[]): readonly Problem[] {
  const sorted = problems.toSorted((a, b) => severityRank[a.severity] - severityRank[b.severity])
  const keyOf = ({ code, origin, object, path, message }: Problem): string =>
    JSON.stringify([code, origin, path, object === undefined ? message : [object.kind, object.name]])
  return [...groupBy(sorted, keyOf).values()].map(([first]) => first)
}
