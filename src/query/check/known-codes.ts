/** The finding codes that `check` can report. */

import { driftFindings as verify } from '#analysis/drift/findings'
import { nodeFindings } from '#analysis/node/findings'
import { lintFindings } from '#analysis/policy/findings'
import { explainFindings as explain } from '#analysis/service/findings'
import { defaultFixOf, type FindingTable } from '#base/finding'
import { trafficPolicyFindings } from '#bpf/traffic-policy/findings'
import { mapsFindings } from '#cilium/maps/findings'
import { contextFindings } from '#context/findings'
import { platformFindings } from '#context/platform/findings'
import { diagnosisFindings } from '#diagnosis/findings'
import { dnsFindings as dns } from '#dns/findings'
import { flowFindings } from '#flows/findings'
import { manifestFindings } from '#manifests/findings'
import { rulesetFindings as iptables } from '#netfilter/iptables/findings'
import { nftablesFindings as nftables } from '#netfilter/nftables/findings'
import { traceFindings as trace } from '#netfilter/trace/findings'
import { policyFindings } from '#policy/rules/findings'
import { endpointSliceFindings as slices } from '#services/endpointslices/findings'
import { servicePlanFindings as services } from '#services/plan/findings'
import { queryFindings } from './findings'

const tables: readonly FindingTable[] = [
  mapsFindings,
  dns,
  slices,
  iptables,
  nftables,
  policyFindings,
  services,
  trafficPolicyFindings,
  explain,
  flowFindings,
  manifestFindings,
  trace,
  verify,
  lintFindings,
  nodeFindings,
  platformFindings,
  queryFindings,
  contextFindings,
  diagnosisFindings,
]

export const allFindingCodes: readonly string[] = tables.flatMap(Object.keys)

export function meaningOfCode(code: string): string | undefined {
  return tables.find((table) => code in table)?.[code]?.meaning
}

export function fixOfCode(code: string): string | undefined {
  return defaultFixOf(tables, code)
}
