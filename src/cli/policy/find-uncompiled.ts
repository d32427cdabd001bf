/** Keeps `policy print` from applying policies that lack the rules of a line. */

import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import { compareSource, describeDifferences } from '#policies/source/compare-source'
import type { EntryDirectory } from '#sources/policies/open-entry-directory'

/** Returns the message if a line of these namespaces lacks its rules. Without any, it tests all. */
export function findUncompiled(
  { store, namespaces }: EntryDirectory,
  wanted: readonly string[],
  directory: string,
): string | undefined {
  const workspace = new Map(namespaces.map((name) => [name, store.filesOf(name)]))
  const compared = compareSource(workspace, '', wanted.length === 0 ? namespaces : wanted)
  const { opened } = describeDifferences(workspace, compared)
  if (opened.length === 0) return undefined
  const lacking = escapeControlCharacters(joinWithLimit(opened, 3))
  return `portolan: nothing was printed, because no rule has ${lacking}; first run: ${shellCommand`portolan policy compile ${directory}`}\n`
}
