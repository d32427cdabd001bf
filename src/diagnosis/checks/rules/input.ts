/** Reports what the parsers found in the objects, the kube-proxy configuration and the node rules. */

import { connectionsThrough } from '#diagnosis/checks/breaks'
import type { Context } from '#diagnosis/context/context'
import { contextFindings } from '#diagnosis/context/findings'
import { deletedServices } from '#diagnosis/node/deleted-services'
import { flowFindings } from '#flows/findings'
import { mapsFindings } from '#network/cilium/maps/findings'
import { proxySettingsOf } from '#network/kube-proxy/node/node-iptables'
import { rulesetFindings } from '#network/netfilter/iptables/findings'
import { nftablesFindings } from '#network/netfilter/nftables/findings'
import { manifestFindings } from '#objects/manifests/findings'
import { kindTable } from '#objects/manifests/kind-table'
import { platformKinds } from '#objects/manifests/platform-kinds'
import { referenceKinds } from '#objects/manifests/reference-kinds'
import type { Gap } from '#objects/model/gap'
import { hasRealPods } from '#objects/model/pod'
import type { Service } from '#objects/model/service'
import { type Fault, faultOf, type Proof, withDoubt } from '../fault'
import type { Rule } from '../rule'
import { isInBase } from '../scope'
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
  run(scope) {
    const { context, units } = scope
    return [context, ...context.rules, proxySettingsOf(context.cluster), { findings: deletedServices(context) }]
      .flatMap(({ findings }) => findings)
      .map((finding) => weigh(context, weighPolicyField(context, faultOf(finding))))
      .map(
        (fault): Fault =>
          units.length > 0 &&
          !isInBase(scope, fault.object) &&
          (isAcrossDirectories(context, fault) || hasPlaceholderName(fault))
            ? { ...fault, proof: 'possible' }
            : fault,
      )
      .map((fault) =>
        fault.proof === 'certain' ? { ...fault, breaks: connectionsThrough(context.cluster, fault.object) } : fault,
      )
  },
}

function weigh(context: Context, fault: Fault): Fault {
  switch (fault.code) {
    case 'source.foreign-file':
      return { ...fault, proof: 'possible', cause: { kind: 'other', id: fault.code } }
    // kubectl rejects the object.
    case 'manifest.unknown-field':
      return { ...fault, proof: 'certain' }
    case 'manifest.duplicate-object':
      return { ...fault, cause: { kind: 'other', id: `${fault.code} ${fault.origin?.file}` } }
    case 'source.unreadable-file':
    case 'manifest.broken-document':
      return {
        ...fault,
        proof: syntaxProof(context, fault),
        cause: { kind: 'other', id: `${fault.code} ${fault.origin?.file}` },
      }
    default:
      return fault
  }
}

/** In a repository, an uppercase word in a name is for the user or a script to replace. */
function hasPlaceholderName({ code, object }: Fault): boolean {
  return code === 'manifest.bad-name' && /(?:^|[-.])[A-Z][A-Z_]{2,}(?:$|[-.])/.test(object?.name ?? '')
}

/** Whether no other Service in the directory has the node port. The directories of a collection need not run together. */
function isAcrossDirectories({ cluster }: Context, { code, object }: Fault): boolean {
  const own = code === 'service.node-port-taken' && cluster.services.get(`${object?.namespace}/${object?.name}`)
  if (!own) return false
  const directoryOf = ({ meta }: Service): string | undefined => meta.origin?.file.replace(/[^\\/]*$/, '')
  const sharesPort = ({ ports }: Service): boolean =>
    ports.some(({ nodePort }) => nodePort !== 0 && own.ports.some((one) => one.nodePort === nodePort))
  const rivals = [...cluster.services.values()].filter((one) => one !== own && sharesPort(one))
  return rivals.length > 0 && rivals.every((one) => directoryOf(one) !== directoryOf(own))
}

/** A broken document of a kind that Portolan does not read cannot affect the network. In an export, nobody applies it either. */
function syntaxProof({ cluster }: Context, { origin, proof }: Fault): Proof {
  const own = [...cluster.gaps.values()].filter(
    (gap) => gap.reason === 'unparsable' && gap.origin?.file === origin?.file,
  )
  const isRead = ({ kind, policy }: Gap): boolean =>
    kind === undefined ||
    policy !== undefined ||
    [kindTable, platformKinds, referenceKinds].some((table) => table.has(kind))
  if (own.length === 0 || own.some(isRead)) return proof
  return hasRealPods(cluster) ? 'possible' : withDoubt(proof, true)
}
