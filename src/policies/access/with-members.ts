/** A wait follows a renamed workload by its selector, so its line keeps that selector beside the group's. */

import type { AccessEnd, AccessSet } from './access'
import type { AccessLine } from './access-line'
import { distinctEnds } from './access-text'
import { containsEnd } from './beyond'

/** Returns the line with the pods of `members` added to each end that is a group. */
export function withMembers(line: AccessLine, members: readonly AccessSet[]): AccessLine {
  // A rule can have only one namespace of a group that spans several.
  const isGroup = (end: AccessEnd): boolean =>
    end.kind === 'pods' &&
    (line.groups ?? []).some(
      (group) => group.kind === 'pods' && containsEnd(group, end) && containsEnd(end, { ...end, pods: group.pods }),
    )
  const endsAt = (side: 'clients' | 'servers'): readonly AccessEnd[] => {
    if (!line[side].some(isGroup)) return line[side]
    const added = members.flatMap((set) => set[side]).filter((end) => end.kind === 'pods' && !isGroup(end))
    return distinctEnds([...line[side], ...added])
  }
  return { ...line, clients: endsAt('clients'), servers: endsAt('servers') }
}
