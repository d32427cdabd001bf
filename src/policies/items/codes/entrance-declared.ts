/** `entrance-declared`: a webhook, a route or a load balancer declares a port for outside clients, and the record has their calls. */

import { groupBy } from '#base/group-by'
import { hasWorked, type Need, portTitle } from '#policies/needs/need'
import { anyClient, publicClients, theApiServer } from '#policies/store/end-titles'
import { evidenceFacts } from '../facts'
import { type AnySituation, type ListedItem, verbsOf } from '../item'
import { type JoinedItems, joinedDenial, joinedFields, joinItems } from '../join-items'

/** `members` are the declaration and the recorded clients. The id of each decides it alone, and `--allow usual` takes the usual ones. */
export type EntranceDeclared = {
  readonly kind: 'entrance-declared'
  readonly members: readonly { readonly id: string; readonly title: string; readonly isUsual: boolean }[]
}

/** Replaces the item of the declaration and those of its recorded clients by one. */
export function joinEntrances<Situation extends AnySituation>(
  items: readonly ListedItem<Situation>[],
): readonly ListedItem<Situation | EntranceDeclared>[] {
  const declarations = groupBy(items.filter(isDeclaration), portOf)
  const keyOf = (item: ListedItem): string | undefined => {
    const port = declarations.size === 0 ? undefined : portOf(item)
    const declared = port === undefined ? undefined : declarations.get(port)?.[0].connections[0]
    if (declared === undefined) return undefined
    const isExplained = item.connections.some(hasWorked) && item.connections.every((need) => canBe(declared, need))
    return isDeclaration(item) || isExplained ? port : undefined
  }
  return joinItems(items, keyOf, entranceItem)
}

/** True if the item is declared for any client. A declaration with source ranges does not explain every client. */
function isDeclaration({ connections: [first] }: ListedItem): boolean {
  return first?.source.role === 'any-client'
}

/** The server and the port of an item that has only one of each, and only clients outside the pods. */
function portOf(item: ListedItem): string | undefined {
  const { situation, section, connections } = item
  if (situation.kind !== 'connection-denied' || section === 'blocked' || !verbsOf(item).includes('allow'))
    return undefined
  const ports = new Set(connections.map((need) => (need.source.owner ? undefined : need.target.key + portTitle(need))))
  return ports.size === 1 ? [...ports][0] : undefined
}

/**
 * True if the client of the second need can be the one that the first declares.
 * The API server calls from a node or a private address, and never from the internet.
 */
function canBe({ isFromApiServer }: Need, { source }: Need): boolean {
  return !isFromApiServer || source.kind === 'moving' || source.kind === 'fixed'
}

function entranceItem(members: JoinedItems): ListedItem<EntranceDeclared> | undefined {
  const declaration = members.find(isDeclaration)
  const declared = declaration?.connections[0]
  if (declaration === undefined || declared === undefined || members.length < 2) return undefined
  const fields = joinedFields(members)
  const isPublic = fields.connections.some(({ source }) => source.kind === 'public')
  const client = declared.isFromApiServer ? theApiServer : isPublic ? publicClients : anyClient
  return {
    ...fields,
    section: 'question',
    title: `${client} → ${declared.target.title}${portTitle(declared)}`,
    situation: {
      kind: 'entrance-declared',
      members: members.map(({ id, title, takenBy }) => ({ id, title, isUsual: takenBy === 'usual' })),
    },
    facts: evidenceFacts(fields.connections),
    choices: [
      ...declaration.choices.filter(({ verb }) => verb === 'allow'),
      { ...joinedDenial(members, 1, false), isSuggested: false },
    ],
  }
}
