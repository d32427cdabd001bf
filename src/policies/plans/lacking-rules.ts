/** Compares the lines of a namespace with its policies as they are parsed. It calls no part of the compiler. */

import { groupBy } from '#base/group-by'
import type { Access } from '#policies/access/access'
import { accessIn } from '#policies/access/access'
import type { RuleAccess } from '#policies/access/access-of'
import { accessOf } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import { asMemberOf } from '#policies/access/subtract-pods'
import { rulesServingIn } from '#policies/assessment/written-rules'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles } from '#policies/store/workspace'

/** Returns the permits that the files of a namespace do not admit, apart from what its denials take away. */
export function lackingIn(
  workspace: Workspace,
  namespace: string,
  { permits, notes }: NamespaceLines,
): readonly Permit[] {
  const denials = notes.filter(({ verb }) => verb === 'deny')
  const denied = new Set(denials.map(({ id }) => id))
  const written = accessOf(policiesInFiles(workspace, namespace))
  const required = permits
    .filter(({ facts }) => !denied.has(facts.id) && facts.scope !== 'group')
    .map((permit) => {
      const { client, server, facts } = permit
      const ends = {
        client: asMemberOf(client, facts.memberOf?.client),
        server: asMemberOf(server, facts.memberOf?.server),
      }
      return { ...permit, ...ends, permit }
    })
  const plain = required.filter(({ facts }) => facts.lookups === undefined)
  const proxied = [...groupBy(required, ({ facts }) => facts.lookups?.join())].flatMap(([, same]) => {
    const names = same[0].facts.lookups
    const passes = ({ lookups = [] }: RuleAccess): boolean =>
      lookups.includes('*') || (names ?? []).every((name) => lookups.includes(name))
    return names === undefined ? [] : beyond(same, written.filter(passes))
  })
  // The rules for the internet leave out the cluster's own ranges, and can lack an IP family.
  const hasInternet = (access: Access): boolean =>
    access.server.kind === 'internet' && rulesServingIn(workspace, namespace, [access]).length > 0
  const lacking = beyond(plain, [...written, ...denials.flatMap(accessIn)]).filter((access) => !hasInternet(access))
  return [...lacking, ...proxied].map(({ permit }) => permit)
}
