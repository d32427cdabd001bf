/** The rules of `check`, in the order in which they run. To add a rule, write a file in `rules` and list it here. */

import type { FindingTable } from '#base/finding'
import { apiEndpointRule } from '#diagnosis/checks/rules/api-endpoint'
import { clientProtocolRule } from '#diagnosis/checks/rules/client-protocol'
import { observationsRule } from '#diagnosis/checks/rules/observations'
import { changeFindings } from './change/findings'
import type { Rule } from './rule'
import { addressesRule } from './rules/addresses'
import { apiCallsRule } from './rules/api-calls'
import { ciliumRoutingRule } from './rules/cilium-routing'
import { closedProxiesRule } from './rules/closed-proxies'
import { clusterIpPeersRule } from './rules/cluster-ip-peers'
import { deadEndpointsRule } from './rules/dead-endpoints'
import { deniedCallsRule } from './rules/denied-calls'
import { failingPodsRule } from './rules/failing-pods'
import { inputRule } from './rules/input'
import { listenPortsRule } from './rules/listen-ports'
import { meshEgressRule } from './rules/mesh-egress'
import { missingServicesRule } from './rules/missing-services'
import { monitorsRule } from './rules/monitors'
import { nodesRule } from './rules/nodes'
import { peerMistakesRule } from './rules/peer-mistakes'
import { peerRoutesRule } from './rules/peer-routes'
import { platformRule } from './rules/platform'
import { podAddressesRule } from './rules/pod-addresses'
import { policiesRule } from './rules/policies'
import { portConflictsRule } from './rules/port-conflicts'
import { probesRule } from './rules/probes'
import { removedServicesRule } from './rules/removed-services'
import { reportedFailuresRule } from './rules/reported-failures'
import { reportedProblemsRule } from './rules/reported-problems'
import { routeBackendsRule } from './rules/route-backends'
import { routeRulesRule } from './rules/route-rules'
import { routeSettingsRule } from './rules/route-settings'
import { routeTargetsRule } from './rules/route-targets'
import { scaledToZeroRule } from './rules/scaled-to-zero'
import { servicesRule } from './rules/services'
import { unservedRoutesRule } from './rules/unserved-routes'
import { unverifiedChangesRule } from './rules/unverified-changes'
import { wrongWorkloadRule } from './rules/wrong-workload'

export const allRules: readonly Rule[] = [
  inputRule,
  policiesRule,
  peerMistakesRule,
  routeBackendsRule,
  routeTargetsRule,
  unservedRoutesRule,
  routeRulesRule,
  routeSettingsRule,
  // Of the rules that find why pods are not ready, the first cause wins.
  apiEndpointRule,
  podAddressesRule,
  portConflictsRule,
  listenPortsRule,
  probesRule,
  scaledToZeroRule,
  addressesRule,
  failingPodsRule,
  clientProtocolRule,
  meshEgressRule,
  apiCallsRule,
  reportedFailuresRule,
  monitorsRule,
  deniedCallsRule,
  wrongWorkloadRule,
  missingServicesRule,
  platformRule,
  servicesRule,
  closedProxiesRule,
  clusterIpPeersRule,
  deadEndpointsRule,
  removedServicesRule,
  unverifiedChangesRule,
  reportedProblemsRule,
  peerRoutesRule,
  ciliumRoutingRule,
  nodesRule,
  observationsRule,
]

export const allCodes: FindingTable = Object.assign({}, changeFindings, ...allRules.map(({ codes }) => codes))

export const kindsOfRules: readonly string[] = [...new Set(allRules.flatMap(({ kinds }) => kinds))]
