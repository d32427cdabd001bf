/** A base that several clusters share can have the lines of a namespace. Each cluster then deploys rules that must follow them. */

import { directoryOf } from '#policies/files/plain-home'
import { inheritedFilesOf, parseAccessOf, storedInputOf } from '#policies/store/decision-store'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines } from '#policies/store/workspace'
import { conflictsOfRules } from './check-rules'
import { compareSource } from './compare-source'
import type { RulesDiffer } from './verdict'

/** An overlay can patch the policies of its base, so only the connections of the lines are compared. */
export function conflictsOfInheritedRules(workspace: Workspace, namespaces: readonly string[]): readonly RulesDiffer[] {
  return namespaces.flatMap((namespace) => {
    const input = workspace.get(namespace)
    if (input === undefined || hasStoredLines(workspace, namespace)) return []
    const inherited = inheritedFilesOf(input.store)
    const home = inherited.find((file) => parseAccessOf(file).context.namespaces.has(namespace))
    if (home === undefined) return []
    const ofBase = new Map([[namespace, { ...input, ...storedInputOf({ home, inherited }) }]])
    return conflictsOfRules(ofBase, compareSource(ofBase, ''))
      .filter(({ opened, closed, undefinedLines }) => opened.length + closed.length + undefinedLines.length > 0)
      .map((conflict) => ({ ...conflict, defaultDenies: [], unlisted: [], base: directoryOf(home.path) || '.' }))
  })
}
