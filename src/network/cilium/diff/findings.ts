/** Finding codes for differences between a node's maps and the expected ones. */
import { type FindingTable, findingFactory } from '#base/finding'

export const mapsDiffFindings = {
  'maps-diff.row-missing': {
    severity: 'error',
    meaning: 'A map on the node lacks an expected entry.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.row-stale': {
    severity: 'error',
    meaning: 'A map on the node has an entry that matches no object.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.row-differs': {
    severity: 'error',
    meaning: 'A map entry on the node has an unexpected value.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.wrong-node': {
    severity: 'error',
    meaning: 'The ipcache sends a pod’s traffic to the wrong node.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.wrong-identity': {
    severity: 'error',
    meaning: 'The identity of an address on the node does not match its labels.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.stale-backend': {
    severity: 'error',
    meaning: 'The node sends Service traffic to an address that is not a ready endpoint.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.backend-missing': {
    severity: 'error',
    meaning: 'The node does not send Service traffic to a ready endpoint.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.policy-missing': {
    severity: 'error',
    meaning: 'A policy map lacks an entry, and this changes a verdict.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.policy-extra': {
    severity: 'error',
    meaning: 'A policy map has an unexpected entry that changes a verdict.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.egress-differs': {
    severity: 'error',
    meaning: 'An egress gateway map entry does not match its policy.',
    fix: 'Export the objects and dump the maps again. If the difference remains, restart the Cilium agent on that node.',
  },
  'maps-diff.identity-unused': {
    severity: 'warning',
    meaning: 'The node has an identity that no pod in the input uses.',
    fix: 'Export the pods again. Cilium deletes unused identities after a delay.',
  },
  'maps-diff.maglev-differs': {
    severity: 'error',
    meaning: 'A Maglev table does not match the endpoints of its Service.',
    fix: 'Check that all agents have the same Maglev seed and table size.',
  },
  'maps-diff.ct-gone-pod': {
    severity: 'info',
    meaning: 'Conntrack entries refer to a pod IP that no pod in the input has. They expire on their own.',
    fix: 'No action is needed.',
  },
  'maps-diff.ct-lost-backend': {
    severity: 'warning',
    meaning: 'A Service conntrack entry refers to a backend that is not in the backend map.',
    fix: 'Restart the affected clients, or wait for the entries to expire.',
  },
  'maps-diff.ct-unknown-service': {
    severity: 'warning',
    meaning: 'A conntrack entry refers to a reverse NAT ID that the node does not have.',
    fix: 'Restart the affected clients, or wait for the entries to expire.',
  },
  'maps-diff.nat-gone-pod': {
    severity: 'info',
    meaning: 'An SNAT entry refers to a pod IP that no pod in the input has.',
    fix: 'No action is needed.',
  },
  'maps-diff.nat-foreign-address': {
    severity: 'error',
    meaning: 'An SNAT entry uses an address that does not belong to the node.',
    fix: 'Pass the node’s other addresses with --device. If it no longer has the address, restart the affected clients.',
  },
  'maps-diff.nat-collision': {
    severity: 'error',
    meaning: 'Several connections to one destination share an SNAT address and port.',
    fix: 'Dump the map again, and report a collision that persists to Cilium.',
  },
  'maps-diff.nat-unpaired': {
    severity: 'warning',
    meaning: 'An SNAT entry has no entry for the opposite direction.',
    fix: 'Raise bpf-nat-global-max if the NAT map is full.',
  },
  'maps-diff.nat-ports-scarce': {
    severity: 'warning',
    meaning: 'More than half of the SNAT ports for one address and destination are in use.',
    fix: 'Reuse connections to that destination, or spread them over more addresses.',
  },
  'maps-diff.state-unread': {
    severity: 'warning',
    meaning: 'Some conntrack or NAT entries cannot be parsed. The rest are compared.',
    fix: 'Dump the entries again with cilium-dbg and -o json.',
  },
  'maps-diff.not-compared': {
    severity: 'info',
    meaning: 'Part of a dump is skipped because the input does not determine its contents.',
    fix: 'No action is needed.',
  },
  'maps-diff.map-pressure': {
    severity: 'warning',
    meaning: 'A map on the node is nearly full.',
    fix: 'Raise the size of the map in cilium-config, or reduce its entries.',
  },
  'maps-diff.other-node': {
    severity: 'error',
    meaning: 'The dump comes from a different node than --node names.',
    fix: 'Pass the name of the node that the dump comes from.',
  },
  'maps-diff.other-version': {
    severity: 'warning',
    meaning: 'The dump has the layout of a different Cilium version.',
    fix: 'Pass the node’s version with --cilium.',
  },
} as const satisfies FindingTable

export type MapsDiffCode = keyof typeof mapsDiffFindings

export const diffFinding = findingFactory(mapsDiffFindings)
