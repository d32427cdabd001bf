/** A row can name, in its field `for`, the decision that it belongs to. The tunnel port of a connection needs such a row. */

import { undefinedOnError } from '#base/failure'
import { printPortRange } from '#base/port-range'
import { namespaceOfEnd } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { withPlainArrows } from '#policies/patterns/typed-text'
import { dnsProxyId, dnsProxyTitle, itemId } from '#policies/store/item-id'
import { parseConnection } from '#policies/store/parse-subject'
import { statePattern } from '#policies/store/pattern-decisions'
import { parseTitledEnd } from '#policies/store/titled-ends'
import { type LineContext, type ResolvedEnd, resolveWord } from './resolve-word'
import { isConnectionTitle, type Row } from './row'

export type TitledDecision = { readonly id: string; readonly title: string }

/** Returns undefined if the row is a decision of its own, or stores its id. */
export function titledDecisionOf(context: LineContext, row: Row): TitledDecision | undefined {
  const { verb, fields } = row
  const text = fields.get('for')
  if (text === undefined || verb === 'deny' || fields.has('id')) return undefined
  if (text === dnsProxyTitle) return { id: dnsProxyId, title: text }
  if (!isConnectionTitle(text)) return undefined
  // The further row of a wait has `by=pattern` too, and a person can change its verb.
  if (verb === 'allow' && fields.get('by') === 'pattern' && !fields.has('answer')) return statedLineOf(text)
  const title = withPlainArrows(text)
  const id = idOfConnection(context, row, title)
  return id === undefined ? undefined : { id, title }
}

function statedLineOf(text: string): TitledDecision | undefined {
  const pattern = undefinedOnError(() => parsePattern(text, ''))
  const stated = pattern && statePattern({ verb: 'allow', pattern })
  return stated && { id: stated.id, title: stated.text }
}

/** The id of a workload has its kind, which only a word of the row can give. */
function idOfConnection(context: LineContext, row: Row, title: string): string | undefined {
  const connection = parseConnection(title)
  if (connection === undefined) return undefined
  const endOf = (text: string, side: LineSide): Pick<ResolvedEnd, 'ends' | 'key'> | undefined => {
    const kind = parseTitledEnd(text)?.kind
    if (kind !== 'workload') return { ends: [], key: kind === 'name' ? `name ${text}` : text }
    return (side === 'client' ? row.clients : row.servers)
      .flatMap((word) => resolveWord(context, word, side, row.verb))
      .find((end) => end.title === text)
  }
  const { source, target, port, endPort = port, protocol } = connection
  const [client, server] = [endOf(source, 'client'), endOf(target, 'server')]
  if (client === undefined || server === undefined) return undefined
  const [home = ''] = [...client.ends, ...server.ends].flatMap((end) => namespaceOfEnd(end) ?? [])
  const ports = printPortRange({ from: port, to: endPort }, '-')
  return itemId('denied', home, `${client.key} ${server.key} ${ports}/${protocol}`)
}
