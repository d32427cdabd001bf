/** Reads a tree with nested kustomizations or charts as one cluster, for the commands that need exactly one. */
import { joinWithLimit, pluralize } from '#base/text'
import type { ParsedText } from '#manifests/parse-text'
import { sourceFinding } from '../findings'
import type { Progress } from '../progress'
import type { ReadOptions } from '../read-text'
import { combineUnits } from './combine-units'
import { findUnits } from './find-units'
import { readRepository } from './read-repository'

/** Of units that define the same object, only the largest is used. A warning names the others. */
export async function readAsSingleUnit(
  directory: string,
  options: ReadOptions,
  progress: Progress,
): Promise<ParsedText> {
  const { units, skipped } = await readRepository(await findUnits(directory), { options, progress })
  const [main, ...apart] = combineUnits(units, directory)
  const namesOf = (some: readonly { readonly name: string }[]): string =>
    joinWithLimit(
      some.map(({ name }) => name),
      5,
    )
  const findings = [...(main?.text.findings ?? [])]
  if (apart.length > 0) {
    const used = units.filter((unit) => !apart.includes(unit))
    const message = `${directory} has alternatives that define the same objects; using ${namesOf(used)}, and not ${namesOf(apart)}`
    findings.push(
      sourceFinding('source.unit-skipped', { message, hint: 'pass the directory that you deploy to --from' }),
    )
  }
  const [first] = skipped
  if (first !== undefined) {
    const message = `${pluralize(skipped.length, 'unit')} in ${directory} cannot be read (${namesOf(skipped)}); ${first.name}: ${first.reason}`
    findings.push(sourceFinding('source.unit-skipped', { message }))
  }
  return { value: [], ...main?.text, findings }
}
