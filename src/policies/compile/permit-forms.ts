/** The rules that one permit stands for: its own, and those for the groups of its ends. */

import { memoize } from '#base/memoize'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import type { Access, AccessEnd } from '#policies/access/access'
import { blocksOf, peerSideOf, podsIn, subjectSideOf } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import { accessSides } from '#policies/access/access-line'
import { containsEnd } from '#policies/access/beyond'
import type { Permit } from '#policies/store/permits'
import { namespaceOfPermit } from '#policies/store/permits'
import type { CompilePlatform } from '#policies/store/platform'
import { fitPublicBlocks } from '#policies/store/platform'
import type { CompiledRule, RuleHome } from './compiled-rule'

export type RuleForm = CompiledRule & {
  readonly permits: readonly [Permit]
  /** The sides at which it names a group in place of the member. */
  readonly grouped: readonly LineSide[]
  /** The ends of the group's rule that makes this one needless, although its selectors need not contain the member's. */
  readonly asGroup?: Pick<Access, 'client' | 'server'> | undefined
}

export function formsOfPermit(permit: Permit, platform: CompilePlatform): readonly RuleForm[] {
  const { direction, ports, facts } = permit
  const groups = groupEndsOf(permit)
  const replacing = (sides: readonly LineSide[]): Pick<Access, 'client' | 'server'> => ({
    client: (sides.includes('client') && groups.client) || permit.client,
    server: (sides.includes('server') && groups.server) || permit.server,
  })
  const members = accessSides.filter((side) => groups[side] !== undefined)
  const replaced = members.filter((side) => isOnlyOfMembers(permit, side, platform))
  const widened = facts.scope === 'member' ? [] : [replaced, members]
  // Each list of sides has those before it, so its length tells it apart.
  const lists: readonly (readonly LineSide[])[] = facts.scope === 'group' ? [members] : [[], ...widened]
  const variants = [...new Map(lists.map((sides) => [sides.length, sides])).values()]
  return variants.flatMap((grouped) => {
    const ends = replacing(grouped)
    const isOwnSubject = !grouped.includes(subjectSideOf(permit))
    const home = isOwnSubject ? homeOfPermit(permit) : homeOfPods(ends[subjectSideOf(permit)])
    const asGroup = grouped.length === 0 && replaced.length > 0 ? replacing(replaced) : undefined
    const peer = peerSideOf(permit)
    return fittedEnds(ends[peer], platform).flatMap((end) =>
      (facts.lookups ?? [undefined]).map(
        (lookup): RuleForm => ({
          ...ends,
          [peer]: end,
          direction,
          ports,
          home,
          lookup,
          permits: [permit],
          grouped,
          asGroup,
        }),
      ),
    )
  })
}

/** A policy selects the pods of only its own namespace, also if their group has members in others. */
function groupEndsOf(permit: Permit): Partial<Record<LineSide, AccessEnd | undefined>> {
  const { memberOf = {} } = permit.facts
  const side = subjectSideOf(permit)
  const group = memberOf[side]
  if (group?.kind !== 'pods') return memberOf
  return { ...memberOf, [side]: podsIn(namespaceOfPermit(permit) ?? '', group.pods) }
}

/** False if an end can have more than its group, as the selector of a Service can. Its own rule then stays. */
function isOnlyOfMembers(permit: Permit, side: LineSide, { seesClusterIps }: CompilePlatform): boolean {
  const { workloads, memberOf } = permit.facts
  const group = memberOf?.[side]
  if (group !== undefined && containsEnd(group, permit[side])) return true
  return workloads?.[side] !== undefined && !(seesClusterIps && side === 'server' && permit.direction === 'egress')
}

export function homeOfPermit(permit: Permit): RuleHome {
  const side = subjectSideOf(permit)
  const { host, workloads } = permit.facts
  const workload = workloads?.[side]
  if (host !== undefined) return { kind: 'host', policy: host }
  return workload === undefined ? homeOfPods(permit[side]) : { kind: 'workload', workload }
}

export function homeOfPods(subject: AccessEnd): RuleHome {
  return { kind: subject.kind === 'pods' && selectsAll(subject.pods) ? 'namespace' : 'labels' }
}

/** Returns the blocks that stand for the internet in this cluster. Any other end stays as it is. */
function fittedEnds(end: AccessEnd, platform: CompilePlatform): readonly AccessEnd[] {
  return end.kind === 'internet' ? internetOf(platform) : [end]
}

const internetOf = memoize((platform: CompilePlatform): readonly AccessEnd[] =>
  fitPublicBlocks(blocksOf({ kind: 'internet' }), platform),
)
