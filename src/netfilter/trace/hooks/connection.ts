/** What connection tracking knows of a packet where a rule stands. */
import type { ConnectionState } from '#model/packet'
import type { PacketFields } from '../trace-branch'
import type { MatchContext } from './match-context'

/**
 * The raw table comes before connection tracking (priority −300 to −200): its packets are of no connection yet, which
 * xt_conntrack calls INVALID. One that comes back in on `lo` has kept its connection.
 */
export function stateAt({ fields, table }: Pick<MatchContext, 'fields' | 'table'>): ConnectionState {
  return table === 'raw' && fields.state !== 'UNTRACKED' && !cameBack(fields) ? 'INVALID' : fields.state
}

export function hasConnection(at: Pick<MatchContext, 'fields' | 'table'>): boolean {
  const state = stateAt(at)
  return state !== 'UNTRACKED' && state !== 'INVALID'
}

/** The node sent it to itself, and it is on its way in. */
export function cameBack({ way, inInterface }: PacketFields): boolean {
  return way === 'process' && inInterface === 'lo'
}
