/** Reports what the parsers found in the objects, the kube-proxy configuration and the node rules. */
import { mapsFindings } from '#cilium/maps/findings'
import { contextFindings } from '#context/findings'
import { deletedServices } from '#diagnosis/node/deleted-services'
import { flowFindings } from '#flows/findings'
import { proxySettingsOf } from '#kube-proxy/node/node-iptables'
import { manifestFindings } from '#manifests/findings'
import { rulesetFindings } from '#netfilter/iptables/findings'
import { nftablesFindings } from '#netfilter/nftables/findings'
import { type Fault, faultOf } from '../fault'
import type { Rule } from '../rule'
import { weighPolicyField } from './policies'

export const inputRule: Rule = {
  codes: {
    ...contextFindings,
    ...manifestFindings,
    ...rulesetFindings,
    ...nftablesFindings,
    ...mapsFindings,
    ...flowFindings,
  },
  kinds: [],
  run: ({ context }) =>
    [context, ...context.rules, proxySettingsOf(context.cluster), { findings: deletedServices(context) }]
      .flatMap(({ findings }) => findings)
      .map((finding) => weigh(weighPolicyField(context, faultOf(finding)))),
}

function weigh(fault: Fault): Fault {
  switch (fault.code) {
    case 'source.foreign-file':
      return { ...fault, proof: 'possible', cause: { kind: 'other', id: fault.code } }
    // kubectl rejects the object.
    case 'manifest.unknown-field':
      return { ...fault, proof: 'certain' }
    case 'manifest.duplicate-object':
    case 'manifest.broken-document':
      return { ...fault, cause: { kind: 'other', id: `${fault.code} ${fault.origin?.file}` } }
    default:
      return fault
  }
}
