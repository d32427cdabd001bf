/** The meaning and the usual fix of every finding code. */

import type { FindingTable } from '#base/finding'
import { allCodes } from '#diagnosis/checks/all-rules'
import { changeFindings } from '#diagnosis/checks/change/findings'
import { contextFindings } from '#diagnosis/context/findings'
import { platformFindings } from '#diagnosis/context/platform/findings'
import { driftFindings } from '#diagnosis/drift/findings'
import { diagnosisFindings } from '#diagnosis/findings'
import { nodeFindings } from '#diagnosis/node/findings'
import { explainFindings } from '#diagnosis/service/findings'
import { trafficPolicyFindings } from '#enforce/bpf/traffic-policy/findings'
import { flowFindings } from '#flows/findings'
import { mapsDiffFindings } from '#network/cilium/diff/findings'
import { mapsFindings } from '#network/cilium/maps/findings'
import { pathFindings } from '#network/cilium/path/findings'
import { flowCheckFindings } from '#network/cilium/replay/findings'
import { dnsFindings } from '#network/dns/findings'
import { kubeProxyPathFindings } from '#network/kube-proxy/path/findings'
import { rulesetFindings } from '#network/netfilter/iptables/findings'
import { nftablesFindings } from '#network/netfilter/nftables/findings'
import { traceFindings } from '#network/netfilter/trace/findings'
import { lintFindings } from '#network/policy/findings'
import { policyFindings } from '#network/policy/rules/findings'
import { endpointSliceFindings } from '#network/services/endpointslices/findings'
import { servicePlanFindings } from '#network/services/plan/findings'
import { manifestFindings } from '#objects/manifests/findings'
import { generateFindings } from '#policies/findings/generate-findings'
import { reviewFindings } from '#policies/findings/review-findings'
import { sourceFindings } from '#sources/findings'

export const findingCodes: FindingTable = {
  ...trafficPolicyFindings,
  ...changeFindings,
  ...mapsDiffFindings,
  ...mapsFindings,
  ...pathFindings,
  ...flowCheckFindings,
  ...contextFindings,
  ...platformFindings,
  ...driftFindings,
  ...diagnosisFindings,
  ...nodeFindings,
  ...explainFindings,
  ...dnsFindings,
  ...flowFindings,
  ...generateFindings,
  ...reviewFindings,
  ...kubeProxyPathFindings,
  ...manifestFindings,
  ...rulesetFindings,
  ...nftablesFindings,
  ...traceFindings,
  ...lintFindings,
  ...policyFindings,
  ...endpointSliceFindings,
  ...servicePlanFindings,
  ...sourceFindings,
  ...allCodes,
}
