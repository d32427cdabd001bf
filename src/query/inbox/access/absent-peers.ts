/** The rows for the peers of a workload's rules that select no present pod. */

import { wordConnections } from '#network/policy/connection-text'
import { findAbsentPeers } from '#policies/reach/find-absent-peers'
import type { AccessRow, RowSetting } from './access-row'

export function listAbsentPeers({ population, owner, side }: RowSetting): readonly AccessRow[] {
  const absent = findAbsentPeers(population, [owner], side === 'source' ? 'ingress' : 'egress')
  return absent.map(({ peer, ports, rules }) => ({
    state: 'allowed',
    peer,
    workload: null,
    ports: wordConnections(ports),
    why: [
      'No such pod is in the input. A new one would have this access, if its own policies allow that.',
      ...rules.map((rule) => `Admitted by ${rule}.`),
    ],
    lastUse: 'Unknown',
    traffic: '',
    rules: [],
    connection: null,
    ids: [],
    actions: [],
  }))
}
