/** The result of `policy import`, as one serializable value. */

import type { ObjectRef } from '#base/finding'
import { printRef } from '#base/finding'
import { recordOf, recordsIn } from '#base/json'
import { refOf } from '#objects/model/meta'
import { directions } from '#policies/access/access'
import { refOfManifest } from '#policies/files/policy-manifest'
import type { LinesReport } from '#policies/source/lines-report'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import type { ChosenPolicies } from './choose-policies'
import type { FoundPolicy, StayReason } from './found-policy'

type ReportedPolicy = {
  readonly policy: ObjectRef
  /** Its file and line before the import. */
  readonly place?: string | undefined
  readonly rules: number
}

export type ImportReport = Pick<LinesReport, 'status' | 'conflicts' | 'warnings' | 'addedLines'> & {
  /** `mayRemain` is set if neither a deployer nor a new policy with its name takes it out of the cluster. */
  readonly imported: readonly (ReportedPolicy & { readonly mayRemain: boolean })[]
  readonly staying: readonly (ReportedPolicy & { readonly reason: StayReason })[]
  /** The selectors that match no workload. */
  readonly unmatched: readonly string[]
  /** The access files that get lines. */
  readonly accessFiles: readonly string[]
}

type ImportChange = Pick<ImportReport, 'unmatched'> & { readonly before: Workspace; readonly after: Workspace }

export function describeImport(
  { status, conflicts, warnings }: LinesReport,
  chosen: readonly ChosenPolicies[],
  { before, after, unmatched }: ImportChange,
): ImportReport {
  const present = new Set(
    [...after.keys()]
      .flatMap((namespace) => policiesInFiles(after, namespace))
      .map(({ meta }) => printRef(refOf(meta))),
  )
  const imported = (before === after ? [] : chosen.flatMap((one) => one.imported)).map((found) => ({
    ...describePolicy(found),
    mayRemain: !found.isPruned && !present.has(printRef(refOfManifest(found.manifest))),
  }))
  const staying = chosen
    .flatMap((one) => one.staying)
    .filter(({ obstacle }) => obstacle.kind !== 'unselected')
    .map((found) => ({ ...describePolicy(found), reason: found.obstacle }))
  const stored = rowTextsOf(before)
  const addedLines = [...rowTextsOf(after)].filter((text) => !stored.has(text))
  const accessFiles = ownFilesOf(storeOf(after))
    .filter(({ path, access }) => access !== storeOf(before).get(path)?.file.access)
    .map(({ path }) => accessPathOf(path))
  return { status, imported, staying, addedLines, accessFiles, unmatched, conflicts, warnings }
}

function describePolicy({ manifest, place }: FoundPolicy): ReportedPolicy {
  const specs = [manifest.value.spec, manifest.value.specs].flat().map(recordOf)
  const rules = specs.flatMap((spec) => directions.flatMap((direction) => recordsIn(spec[direction])))
  return { policy: refOfManifest(manifest), place, rules: rules.length }
}

function rowTextsOf(workspace: Workspace): ReadonlySet<string> {
  return new Set(ownFilesOf(storeOf(workspace)).flatMap((file) => parseAccessOf(file).rows.map(({ text }) => text)))
}
