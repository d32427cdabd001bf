/** Groups and summarizes policy results for several pods. */
import { addToGroup } from '#base/group-by'
import type { ConnectionRoute } from '#diagnosis/context/targets/connections'
import type { DirectionResult, PolicyResult } from '#network/policy/evaluate/result'

export type RouteResult = { readonly route: ConnectionRoute; readonly answer: PolicyResult }

/** Results with the same decisions and reasons, apart from pod names. */
export type ResultGroup = { readonly first: RouteResult; readonly all: readonly RouteResult[] }

export function groupResults(answers: readonly RouteResult[]): readonly ResultGroup[] {
  const groups = new Map<string, RouteResult[]>()
  for (const one of answers) {
    const { answer, route } = one
    const key = JSON.stringify([keyOf(answer.egress), keyOf(answer.ingress), route.connection.port])
    addToGroup(groups, key, one)
  }
  return [...groups.values()].flatMap((all) => (all[0] === undefined ? [] : [{ first: all[0], all }]))
}

function keyOf({ decision, because, rules, tiers }: DirectionResult): unknown {
  const reasons = because.map(({ code, object, path }) => [code, object, path])
  return [decision, reasons, rules.map(({ object, path, decides }) => [object, path, decides]), tiers]
}

/** The summary is denied if any pair is denied, and otherwise unknown if any pair is unknown. */
export function combinedPolicyResult(answers: readonly RouteResult[]): PolicyResult {
  const all = answers.map(({ answer }) => answer)
  const worst = all.find(({ allowed }) => allowed === false) ?? all.find(({ allowed }) => allowed === null) ?? all[0]
  if (worst === undefined) throw new TypeError('there is no answer')
  return worst
}

type DirectionJson = Pick<DirectionResult, 'decision' | 'because' | 'closestRule'>

export type ResultJson = {
  readonly allowed: boolean | null
  readonly ingress: DirectionJson
  readonly egress: DirectionJson
}

/** Includes `pairs` when the pods' results differ. */
export function resultsJson(
  answers: readonly RouteResult[],
): ResultJson & { readonly pairs?: readonly (ResultJson & { readonly source: string; readonly target: string })[] } {
  const whole = jsonOf(combinedPolicyResult(answers))
  if (groupResults(answers).length === 1) return whole
  const pairs = answers.map(({ route, answer }) => ({
    source: route.source.name,
    target: route.target.name,
    ...jsonOf(answer),
  }))
  return { ...whole, pairs }
}

function jsonOf({ allowed, ingress, egress }: PolicyResult): ResultJson {
  return { allowed, ingress: directionJson(ingress), egress: directionJson(egress) }
}

function directionJson({ decision, because, closestRule }: DirectionResult): DirectionJson {
  return { decision, because, ...(closestRule && { closestRule }) }
}
