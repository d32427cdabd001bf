/** Keeps the policies of a directory from reaching a cluster while they contradict its lines or its decisions. */

import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { printDay } from '#flows/instant'
import type { CheckRemarks } from '#policies/apply/rollout-report'
import { checkFiles } from '#policies/check/check-files'
import { rejectIneffectivePolicies } from '#policies/check/reject-ineffective'
import type { FilesClaim, FilesVerdict } from '#policies/check/verdict'
import { isOfStoredFact, needsCompiling, stopsDeployment } from '#policies/check/verdict'
import type { KnownObjects } from '#policies/source/lines-setting'
import { storeOf, type Workspace } from '#policies/store/workspace'
import { wordConflict, wordDoubt } from '#policies/words/conflict-words'
import { showsWorkloads } from '#sources/policies/cluster/find-versions'
import type { EntryDirectory } from '#sources/policies/open-entry-directory'
import type { ContextFlags } from '../input/read-context'
import type { Io } from '../io'
import { namesObjects } from './names-objects'

export type CheckedDirectory = {
  readonly entry: EntryDirectory
  readonly directory: string
  /** Without any, all are checked. */
  readonly namespaces: readonly string[]
  /** Begins the message, such as `nothing was printed`. */
  readonly refusal: string
}

/**
 * Returns what does not stop a deployment, but is its status. It returns undefined after it has printed a refusal.
 * The objects are those of `readCluster`, or else those that `policy compile` reads with the same flags.
 */
export async function checkForDeployment(
  io: Io,
  checked: CheckedDirectory,
  flags: ContextFlags,
  readCluster?: () => Promise<Context>,
): Promise<CheckRemarks | undefined> {
  const { entry, directory, namespaces } = checked
  const workspace = workspaceOf(entry)
  const today = printDay(Date.now() * 1000)
  const claim: FilesClaim = { kind: 'directory', namespaces: namespaces.length === 0 ? undefined : namespaces, today }
  const readObjects = async (): Promise<KnownObjects> => {
    const { knownObjectsIn, readKnownObjects } = await import('./read-known-objects')
    if (readCluster === undefined) return readKnownObjects(io, { directory }, flags, false)
    const known = knownObjectsIn(await readCluster())
    // An apply knows which other policies it deletes, and reports what the rest leave open.
    return (files) => ({ ...known(files), withUnownedPolicies: () => undefined })
  }
  const ofFiles = checkFiles(workspace, claim)
  const isUncompiled = ofFiles.conflicts.some(needsCompiling)
  if (!isUncompiled) rejectIneffectivePolicies(workspace, claim.namespaces ?? entry.checked)
  const hasObjects = readCluster !== undefined || showsWorkloads(entry.store.repository) || namesObjects(flags)
  // Objects can only contradict lines and guarantees, so a directory of handwritten policies needs none.
  const hasClaims = [...storeOf(workspace).values()].some(({ file }) => (file.access ?? file.text) !== undefined)
  const isSettled = isUncompiled || (ofFiles.status === 'ready' && !(hasObjects && hasClaims))
  const verdict = isSettled ? ofFiles : checkFiles(workspace, claim, (await readObjects())(workspace))
  if (verdict.conflicts.some(stopsDeployment)) {
    for (const line of wordRefusal(verdict, checked)) io.err(`${escapeControlCharacters(line)}\n`)
    return undefined
  }
  const conflicts = verdict.conflicts.map((conflict) => wordConflict(conflict).join(' '))
  const doubts = [
    ...verdict.unread.map(({ message, hint }) => `${message}; ${hint}`),
    ...verdict.doubts.map((doubt) => wordDoubt(doubt).join(' ')),
  ]
  return { conflicts: [...new Set(conflicts)], doubts: [...new Set(doubts)] }
}

export function workspaceOf(entry: EntryDirectory): Workspace {
  return new Map(entry.checked.map((name) => [name, entry.store.filesOf(name)]))
}

function wordRefusal(verdict: FilesVerdict, { refusal, directory }: CheckedDirectory): readonly string[] {
  const isOutdated = verdict.conflicts.filter(stopsDeployment).every(isOfStoredFact)
  return [
    `portolan: ${refusal}, because the files ${isOutdated ? 'do not fit the cluster' : 'contradict each other'}:`,
    ...verdict.conflicts.flatMap(wordConflict).map((line) => `  ${line}`),
    ...(verdict.conflicts.some(needsCompiling)
      ? [`First run: ${shellCommand`portolan policy compile ${directory}`}`]
      : []),
  ]
}
