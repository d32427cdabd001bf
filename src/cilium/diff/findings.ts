/** Finding codes for differences between a node's maps and the expected ones. */
import type { Finding, FindingTable } from '#base/finding'

export const mapsDiffFindings = {
  'maps-diff.row-missing': {
    severity: 'error',
    meaning: 'A map on the node lacks an expected entry.',
  },
  'maps-diff.row-stale': {
    severity: 'error',
    meaning: 'A map on the node has an entry that matches no object.',
  },
  'maps-diff.row-differs': {
    severity: 'error',
    meaning: 'A map entry on the node has an unexpected value.',
  },
  'maps-diff.wrong-node': {
    severity: 'error',
    meaning: 'The ipcache sends a pod’s traffic to the wrong node.',
  },
  'maps-diff.wrong-identity': {
    severity: 'error',
    meaning: 'The identity of an address on the node does not match its labels.',
  },
  'maps-diff.stale-backend': {
    severity: 'error',
    meaning: 'The node sends Service traffic to an address that is not a ready endpoint.',
  },
  'maps-diff.backend-missing': {
    severity: 'error',
    meaning: 'The node does not send Service traffic to a ready endpoint.',
  },
  'maps-diff.policy-missing': {
    severity: 'error',
    meaning: 'A policy map lacks an entry, and this changes a verdict.',
  },
  'maps-diff.policy-extra': {
    severity: 'error',
    meaning: 'A policy map has an unexpected entry that changes a verdict.',
  },
  'maps-diff.egress-differs': {
    severity: 'error',
    meaning: 'An egress gateway map entry does not match its policy.',
  },
  'maps-diff.identity-unused': {
    severity: 'warning',
    meaning: 'The node has an identity that no pod in the input uses.',
  },
  'maps-diff.maglev-differs': {
    severity: 'error',
    meaning: 'A Maglev table does not match the endpoints of its Service.',
  },
  'maps-diff.ct-gone-pod': {
    severity: 'info',
    meaning: 'Conntrack entries refer to a pod IP that no pod in the input has. They expire on their own.',
  },
  'maps-diff.ct-lost-backend': {
    severity: 'warning',
    meaning: 'A Service conntrack entry refers to a backend that is not in the backend map.',
  },
  'maps-diff.ct-unknown-service': {
    severity: 'warning',
    meaning: 'A conntrack entry refers to a reverse NAT ID that the node does not have.',
  },
  'maps-diff.nat-gone-pod': {
    severity: 'info',
    meaning: 'An SNAT entry refers to a pod IP that no pod in the input has.',
  },
  'maps-diff.nat-foreign-address': {
    severity: 'error',
    meaning: 'An SNAT entry uses an address that does not belong to the node.',
  },
  'maps-diff.nat-collision': {
    severity: 'error',
    meaning: 'Several connections to one destination share an SNAT address and port.',
  },
  'maps-diff.nat-unpaired': {
    severity: 'warning',
    meaning: 'An SNAT entry has no entry for the opposite direction.',
  },
  'maps-diff.nat-ports-scarce': {
    severity: 'warning',
    meaning: 'More than half of the SNAT ports for one address and destination are in use.',
  },
  'maps-diff.state-unread': {
    severity: 'warning',
    meaning: 'Some conntrack or NAT entries cannot be parsed. The rest are compared.',
  },
  'maps-diff.not-compared': {
    severity: 'info',
    meaning: 'Part of a dump is skipped because the input does not determine its contents.',
  },
  'maps-diff.map-pressure': { severity: 'warning', meaning: 'A map on the node is nearly full.' },
  'maps-diff.other-node': {
    severity: 'error',
    meaning: 'The dump comes from a different node than --node names.',
  },
  'maps-diff.other-version': {
    severity: 'warning',
    meaning: 'The dump has the layout of a different Cilium version.',
  },
} as const satisfies FindingTable

export type MapsDiffCode = keyof typeof mapsDiffFindings

export function diffFinding(code: MapsDiffCode, told: Omit<Finding, 'code' | 'severity'>): Finding {
  return { code, severity: mapsDiffFindings[code].severity, ...told }
}
