/** Judges a change to the input of a deployer that no file defines, because a controller generates it. Nothing renders that deployer. */

import { type JsonRecord, recordOf, sortedJson } from '#base/json'
import { generatesDeployers } from '#objects/manifests/deployer-kinds'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { AccountVerdict } from '#policies/change/account'
import { refOfManifest } from '#policies/files/policy-manifest'
import { withoutHarmlessFields } from '../../repository/harmless-fields'
import { valuesIn } from '../image-edits'
import { deployersIn } from '../settled/applied-deployers'
import { changedFields } from './changed-fields'
import type { ObjectDifference, RenderedObject } from './differing-objects'
import { everyNamespaceOf, type Sides } from './judge-deployers'

/** Returns undefined if the object is no such input. */
export function judgeInputOfGenerated(sides: Sides, difference: ObjectDifference): AccountVerdict | undefined {
  const details = changedInputsOf(sides, difference)
  if (details === undefined) return undefined
  if (details.length === 0) return { cause: 'harmless-fields' }
  // A generated deployer can have any target namespace.
  return { cause: 'deployer-fields', details, namespaces: everyNamespaceOf(sides) }
}

function changedInputsOf(sides: Sides, { before, after, latest }: ObjectDifference): readonly string[] | undefined {
  if (generatesDeployers(latest.object)) return changedFields(templateOf(before), templateOf(after))
  if (!hasGeneratedRelease(sides, latest.object)) return undefined
  const [old, next] = [dataOf(before), dataOf(after)]
  const valuesAt = (text: unknown): string => sortedJson(valuesIn(String(text ?? '')))
  return Object.keys({ ...old, ...next })
    .filter((key) => old[key] !== next[key] && valuesAt(old[key]) !== valuesAt(next[key]))
    .map((key) => `the values ${key}`)
}

function templateOf(version: RenderedObject | undefined): unknown {
  return version && valuesIn(JSON.stringify(withoutHarmlessFields(version.object.value.spec) ?? {}))
}

const dataOf = (version: RenderedObject | undefined): JsonRecord => recordOf(version?.object.value.data)

/** True for a ConfigMap that a HelmRelease of the cluster takes, if neither side defines that release. */
function hasGeneratedRelease(sides: Sides, object: RawObject): boolean {
  if (object.kind !== 'ConfigMap') return false
  const { name, namespace } = refOfManifest(object)
  const { all, named } = deployersIn(sides[1].applied)
  const users = all.filter(
    ({ meta, references }) =>
      meta.kind === 'HelmRelease' && meta.namespace === namespace && references.includes(`ConfigMap ${name}`),
  )
  if (users.length === 0) return false
  const defined = new Set(sides.flatMap(({ pieces }) => pieces.map(({ by }) => by && named(by))))
  return users.some((user) => !defined.has(user))
}
