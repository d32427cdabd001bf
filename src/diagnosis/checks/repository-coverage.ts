/** States how much of a repository was examined, and which parts of a change were not. */

import type { Origin } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { keyOf } from '#objects/model/meta'
import type { UnitContext } from './change/pair-units'
import type { Fault } from './fault'

export type SkippedInput = {
  readonly name: string
  readonly reason: string
  /** The command that downloads the unit's charts for `--charts`. */
  readonly pull?: string
  /** The hosts that `--download` would contact for the unit. */
  readonly hosts?: readonly string[]
  /** The number of Helm releases and chart dependencies in the unit. */
  readonly releases?: number
  /** A hash of the unit's definition, to detect a change to it. */
  readonly digest?: string
  /** The values that decide its ports, hosts and routes, as `PATH=DIGEST`, and where they are. */
  readonly values?: { readonly origin: Origin | undefined; readonly entries: readonly string[] }
  /** Set if the unit needs nothing from elsewhere and still does not build. The result is then not `ok`. */
  readonly isBroken?: boolean
  /** Set if the reason is a mistake that has a finding. */
  readonly fault?: Fault
}

/** An input that is reported only if a change edits it. One that `isExamined` only shows that the base had the same text. */
export type Template = SkippedInput & { readonly isExamined?: boolean }

export type RepositoryTree = {
  /** Returns the settings of a unit whose connections the user has denied. */
  readonly deniedSettingsOf?: ((context: Context) => ReadonlySet<string>) | undefined
  /** The path that the origins of the objects start with. */
  readonly directory?: string
  readonly units: readonly UnitContext[]
  readonly skipped: readonly SkippedInput[]
  /** The names of the Helm releases that were rendered. */
  readonly releases?: readonly string[]
  /** Objects and files with unresolved variables, and the optional files of charts. */
  readonly templates?: readonly Template[]
  readonly assumptions?: readonly string[]
}

/** A workload that several units have counts once. */
export type RepositoryCoverage = Readonly<Record<'workloads' | 'releases' | 'skippedReleases', number>>

export function coverageOfTree({ units, skipped, releases = [] }: RepositoryTree): RepositoryCoverage {
  const workloads = units.flatMap(({ context }) =>
    [...context.cluster.workloads.values()].map(({ meta }) => `${meta.kind} ${keyOf(meta)}`),
  )
  return {
    workloads: new Set(workloads).size,
    releases: releases.length,
    skippedReleases: skipped.reduce((sum, one) => sum + (one.releases ?? 0), 0),
  }
}

/** Reports the network values that a change edits or removes in a release that is rendered on neither side. */
export function unverifiedValues({ name, values }: SkippedInput, base: RepositoryTree): Fault | undefined {
  const former = [...base.skipped, ...(base.templates ?? [])].find((one) => one.name === name)?.values?.entries ?? []
  const left = [...(values?.entries ?? [])]
  const lost = former.filter((entry) => !left.includes(entry) || left.splice(left.indexOf(entry), 1).length === 0)
  const paths = [...new Set(lost.map((entry) => entry.slice(0, entry.lastIndexOf('='))))]
  if (values === undefined || paths.length === 0) return undefined
  return {
    code: 'change.not-verified',
    ...(values.origin && { origin: values.origin }),
    message: `the change edits or removes ${joinWithLimit(paths, 3)} of ${name}, which is not rendered`,
    hint: 'confirm the new values, or make the unit checkable, for example with --download',
    proof: 'likely',
  }
}

/** Returns the inputs that the change adds, edits or removes, and that cannot be checked. */
export function unexaminedChanges(tree: RepositoryTree, base: RepositoryTree): readonly SkippedInput[] {
  const unread = ({ skipped, templates = [] }: RepositoryTree): readonly Template[] => [...skipped, ...templates]
  const [before, after] = [groupBy(unread(base), ({ name }) => name), groupBy(unread(tree), ({ name }) => name)]
  const changed = unread(tree).filter(
    ({ name, digest, isExamined }) => !isExamined && !before.get(name)?.some((one) => one.digest === digest),
  )
  // The Services of a release or a remote base that was never rendered are unknown, so its removal cannot be checked either.
  const present = new Set([...(tree.releases ?? []), ...tree.units.map(({ name }) => name)])
  const removed = base.skipped
    .filter(
      ({ name, releases = 0, hosts }) =>
        (releases > 0 || hosts !== undefined) && !after.has(name) && !present.has(name),
    )
    .map((one) => ({ ...one, reason: `the change removes it, and ${one.reason}` }))
  return [...changed, ...removed]
}
