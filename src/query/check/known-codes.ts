/** The finding codes that `check` can report. */
import { mapsFindings } from '#compile/cilium/findings'
import { findingCodes as dns } from '#compile/dns/findings'
import { findingCodes as slices } from '#compile/endpointslices/findings'
import { findingCodes as iptables } from '#compile/iptables/findings'
import { findingCodes as nftables } from '#compile/nftables/findings'
import { policyFindings } from '#compile/policy/findings'
import { findingCodes as services } from '#compile/services/findings'
import { trafficPolicyFindings } from '#compile/traffic-policy/findings'
import { findingCodes as explain } from '#explain/findings'
import { flowFindings } from '#flows/findings'
import { manifestFindings } from '#manifests/findings'
import { findingCodes as trace } from '#trace/findings'
import { findingCodes as verify } from '#verify/findings'
import { lintFindings } from '#verify/policy/findings'
import { queryFindings } from '../findings'

export const knownCodes: readonly string[] = [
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
  queryFindings,
].flatMap(Object.keys)
