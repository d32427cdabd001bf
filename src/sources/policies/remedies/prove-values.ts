/** Finds the values that turn off a chart's policies. Only a second render makes a guess a remedy. */

import { type ChartSwitch, type ChartValue, printValues } from '#policies/files/policy-release'
import type { RenderedChart } from '../../repository/rendered-chart'
import { compareRenders } from './compare-renders'
import { guessValues } from './guess-values'
import { readChartFiles } from './read-chart-files'

/** Each candidate costs one run of Helm, whose result is cached. */
const maxCandidates = 16

/**
 * Returns the switch of each of these policies that has one, by `KIND NAME`.
 * A switch without side effects is preferred. All of those that are returned also work together.
 */
export async function proveValues(
  chart: RenderedChart,
  policies: readonly string[],
): Promise<ReadonlyMap<string, ChartSwitch>> {
  const test = createTest(chart)
  const found = new Map<string, ChartSwitch>()
  const lacking = (): readonly string[] => policies.filter((policy) => found.get(policy)?.alsoChanges.length !== 0)
  const candidates = guessValues(await readChartFiles(chart), await chart.readValues())
  for (const candidate of candidates.slice(0, maxCandidates)) {
    if (lacking().length === 0) break
    const effect = await test([candidate])
    if (effect === undefined) continue
    for (const policy of lacking().filter((one) => effect.removes.includes(one)))
      if (effect.alsoChanges.length === 0 || !found.has(policy)) found.set(policy, { ...candidate, ...effect })
  }
  const proven = [...new Map([...found.values()].map((one) => [one.path.join('.'), one])).values()].filter(isClean)
  if (proven.length < 2) return found
  const together = await test(proven)
  const removesAll = proven.every(({ removes }) => removes.every((policy) => together?.removes.includes(policy)))
  if (together !== undefined && isClean(together) && removesAll) return found
  return new Map([...found].filter(([, one]) => !isClean(one) || one.path === proven[0]?.path))
}

type ValueEffect = Pick<ChartSwitch, 'removes' | 'alsoChanges'>

const isClean = ({ alsoChanges }: ValueEffect): boolean => alsoChanges.length === 0

/** Returns a test of what some values do. It yields nothing if Helm fails, or if an object other than a policy comes or goes. */
function createTest(chart: RenderedChart): (values: readonly ChartValue[]) => Promise<ValueEffect | undefined> {
  let randomFields: Promise<ReadonlyMap<string, string>> | undefined
  // The comment changes no value, and keeps the first render from being taken out of the cache.
  const findRandomFields = async (): Promise<ReadonlyMap<string, string>> => {
    const again = await chart.renderWith('# the same values again\n{}\n')
    return again === undefined ? new Map() : compareRenders(chart.objects, again).changedFields
  }
  return async (values) => {
    const objects = await chart.renderWith(printValues(values))
    if (objects === undefined) return undefined
    const { removedPolicies, hasOtherObjects, changedFields } = compareRenders(chart.objects, objects)
    if (hasOtherObjects || removedPolicies.length === 0) return undefined
    if (changedFields.size > 0) randomFields ??= findRandomFields()
    const random = await randomFields
    const changed = [...changedFields].flatMap(([field, object]) => (random?.has(field) ? [] : object))
    return { removes: removedPolicies, alsoChanges: [...new Set(changed)] }
  }
}
