/** Reads a tree with nested kustomizations or charts as one cluster, for the commands that need exactly one. */

import { joinWithLimit, pluralize } from '#base/text'
import type { ParsedText } from '#manifests/parse-text'
import { sourceFinding } from '../findings'
import type { Progress } from '../progress'
import type { ReadOptions } from '../read-text'
import { readValueFlags } from './chart-variants'
import { combineUnits } from './combine-units'
import { findUnits, type Unit } from './find-units'
import { readRepository } from './read-repository'
import { defaultSettings } from './settings'
import { valueAtPath } from './targets'

/** Of units that define the same object, only one is used. A warning names the others. */
export async function readAsSingleUnit(
  directory: string,
  options: ReadOptions,
  progress: Progress,
): Promise<ParsedText> {
  const layout = await findUnits(directory)
  const values = await readValueFlags(options.values ?? [], layout, directory)
  const chosen = values.length > 0 && { settings: { ...defaultSettings, values } }
  const { units, skipped } = await readRepository(layout, { options, progress, ...chosen })
  const used = chooseUnits(units, options.skipsCopies === true)
  const [main] = combineUnits(
    units.filter((unit) => used.includes(unit)),
    directory,
  )
  const apart = units.filter((unit) => !used.includes(unit))
  const namesOf = (some: readonly { readonly name: string }[]): string =>
    joinWithLimit(
      some.map(({ name }) => name),
      3,
    )
  const findings = [...(main?.text.findings ?? [])]
  if (apart.length > 0) {
    const message = `the directory has several deployments of the same objects; used: ${namesOf(used)}; left out: ${namesOf(apart)}`
    findings.push(sourceFinding('source.unit-skipped', { message, hint: 'to use another, pass its path instead' }))
  }
  if (used.length > 1)
    findings.push(sourceFinding('source.units-combined', { message: `${namesOf(used)} are read as one cluster` }))
  const [first] = skipped
  if (first !== undefined) {
    const message = `${pluralize(skipped.length, 'unit')} cannot be read (${namesOf(skipped)}); ${first.name}: ${first.reason}`
    findings.push(sourceFinding('source.unit-skipped', { message }))
  }
  return { value: [], ...main?.text, findings }
}

const sideDirectory =
  /(?:^|\/)(?:tests?|e2e|examples?|extras?|samples?|hack|docs?)(?:[-_](?:manifests|apps?|data))?(?:\/|$)/

const workloadsOf = ({ text }: Unit): readonly string[] =>
  text.value.flatMap(({ kind, value }) =>
    /^(?:Deployment|StatefulSet|DaemonSet)$/.test(kind) ? `${kind} ${valueAtPath(value, 'metadata', 'name')}` : [],
  )

/**
 * Of alternatives, prefers one that has most of the application, is not a test or an example, and is near the root. The others
 * follow by size, unless they conflict.
 */
function chooseUnits(units: readonly Unit[], skipsCopies: boolean): readonly Unit[] {
  if (combineUnits(units, '').length <= 1) return units
  const main = units.filter((unit) => !sideDirectory.test(unit.name))
  const candidates = main.some((unit) => workloadsOf(unit).length > 0) ? main : units
  const most = Math.max(...candidates.map((unit) => workloadsOf(unit).length))
  const depthOf = (unit: Unit): number => (workloadsOf(unit).length >= 0.75 * most ? unit.name.split('/').length : 100)
  const sideOf = (unit: Unit): number => Number(!candidates.includes(unit))
  const ranked = (skipsCopies ? candidates : units).toSorted(
    (a, b) => sideOf(a) - sideOf(b) || depthOf(a) - depthOf(b) || b.text.value.length - a.text.value.length,
  )
  const chosen: Unit[] = []
  const names = new Set<string>()
  for (const unit of ranked) {
    const own = workloadsOf(unit)
    const isCopy = skipsCopies && own.length > 0 && own.every((name) => names.has(name))
    if (isCopy || combineUnits([...chosen, unit], '').length > 1) continue
    chosen.push(unit)
    for (const name of own) names.add(name)
  }
  return chosen
}
