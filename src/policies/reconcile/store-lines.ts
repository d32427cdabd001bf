/** Prints the lines that a command has left into the two text files of one directory. */

import type { AccessLine } from '#policies/access/access-line'
import { isNote, namespacesOfLine } from '#policies/access/access-line'
import type { AccessContent } from '#policies/store/access-content'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf } from '#policies/store/decision-store'
import type { Decisions } from '#policies/store/decisions'
import type { WorkloadFinder } from '#policies/store/lines/choose-workloads'
import type { NamespaceLine } from '#policies/store/lines/namespace-line'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import type { MoveSetting } from '#policies/store/move-decisions'
import { moveDecisions } from '#policies/store/move-decisions'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { linesInNamespace, linesOfPermits, withFacts } from '#policies/store/permits'
import { printAccessFile } from '#policies/store/print-access-file'
import { evidenceInRules } from './rule-evidence'
import type { ReconcileTarget } from './target'

/** One namespace after a command. */
export type StoredNamespace = {
  readonly target: ReconcileTarget
  readonly lines: NamespaceLines
  readonly line: NamespaceLine
  /** The permits whose rules a person had deleted before the directory was converted. */
  readonly disabled?: readonly Permit[]
}

export type StoreSetting = Omit<MoveSetting, 'lines' | 'namespaces'> & {
  /** Undefined if the command knows no more of it than the file does. */
  readonly platform: PlatformLine | undefined
  readonly findWorkloads: WorkloadFinder
  /** False for the line of a pattern that ends with this write. */
  readonly isStated?: ((stated: StatedPattern) => boolean) | undefined
}

/** Returns the files with the lines of these namespaces. Those of their other namespaces stay. */
export function storeLines(
  file: StoredFile,
  namespaces: readonly StoredNamespace[],
  setting: StoreSetting,
): StoredFile {
  const old = parseAccessOf(file)
  const names = new Set(namespaces.map(({ line }) => line.name))
  const others = [...old.context.namespaces.values()].filter(({ name }) => !names.has(name))
  const all = [...namespaces.map(({ lines }) => lines), ...others.map(({ name }) => linesInNamespace(old.lines, name))]
  const converted = [...names, ...others.map(({ name }) => name)]
  // A line between two of its namespaces was changed with the first.
  const isReplaced = (note: AccessLine): boolean => namespacesOfLine(note).some((name) => names.has(name))
  const lines = [
    ...linesOfPermits(
      withFacts(
        all.flatMap(({ permits }) => permits),
        (facts) => ({ ...facts, seen: undefined }),
      ),
    ),
    ...namespaces.flatMap(({ lines: { notes } }) => notes),
    ...all.slice(namespaces.length).flatMap(({ notes }) => notes.filter((note) => !isReplaced(note))),
    ...old.rows
      .flatMap((row) => row.lines)
      .filter((line) => isNote(line) && !namespacesOfLine(line).some((name) => converted.includes(name))),
  ]
  const moved = moveDecisions(file, { ...setting, lines, namespaces: converted })
  const own = [...old.patterns.filter(setting.isStated ?? (() => true)), ...moved.patterns]
  const platform = setting.platform ?? (old.hasPlatform ? old.context.platform : undefined)
  const content: AccessContent = {
    ...moved,
    platform,
    namespaces: [
      ...namespaces.map(({ line }) => line),
      ...others.map((line) => ({ ...line, kind: line.kind ?? old.context.platform.kind })),
    ].map((line) => ({
      ...line,
      kind: line.kind === platform?.kind ? undefined : line.kind,
    })),
    patterns: withInherited(own, moved.lines, setting.decisions),
    groups: [...old.groups, ...moved.groups],
    findWorkloads: setting.findWorkloads,
    seenById: evidenceWithoutRule(namespaces),
    disabled: linesOfPermits(namespaces.flatMap(({ disabled = [] }) => disabled)),
  }
  return {
    ...file,
    text: moved.text,
    access: printAccessFile(old, content, file.access?.includes('\r\n') ? '\r\n' : '\n'),
  }
}

/** A directory repeats the line of a pattern that another one states, so that it can be compiled alone. */
function withInherited(
  own: readonly StatedPattern[],
  lines: readonly AccessLine[],
  { patterns }: Decisions,
): readonly StatedPattern[] {
  const ids = new Set(lines.map(({ id }) => id))
  for (const { id } of own) ids.delete(id)
  const inherited = patterns.filter(({ id }) => ids.has(id))
  return [...own, ...inherited.map((stated) => ({ ...stated, replaces: undefined, isInherited: true }))]
}

function evidenceWithoutRule(namespaces: readonly StoredNamespace[]): ReadonlyMap<string, string | undefined> {
  const found = new Map<string, string | undefined>()
  for (const { target, lines } of namespaces) {
    const inRules = evidenceInRules(target)
    for (const { facts } of lines.permits)
      found.set(facts.id, found.get(facts.id) ?? (inRules.has(facts.id) ? undefined : facts.seen))
  }
  return found
}
