/** Replaces the rules for individual clients of a public port with one rule, because future clients have other addresses. */
import type { Finding } from '#base/finding'
import { compareText, joinWithLimit } from '#base/text'
import { classifyAddress, worldAddress } from '#flows/address'
import { generateFinding } from '#policies/findings/generate-findings'
import { addRule, keyOfPeer, type RuleDraft } from './rule-draft'
import type { WorkloadRuleDrafts } from './workload-drafts'

/** The number of public clients from which a port counts as public. Fewer are more likely to be an allow list. */
export const minPublicClients = 5

export function mergePublicClients({ target, ingress, deniedClients }: WorkloadRuleDrafts): readonly Finding[] {
  const clients = [...ingress.values()].filter(isExternal)
  const ports = new Map(clients.flatMap((draft) => [...draft.ports].map(([text, { port }]) => [text, port] as const)))
  const opened: string[] = []
  for (const [text, port] of ports) {
    const callers = clients.filter((draft) => draft.ports.has(text))
    const addresses = callers.map(addressOf)
    const denied = [...(deniedClients.get(text) ?? [])].filter((one) => !addresses.includes(one)).sort(compareText)
    const isForwarded = addresses.includes(worldAddress)
    // A denied client shows that the port is restricted on purpose.
    if (!isForwarded && (callers.length < minPublicClients || denied.length > 0)) continue
    for (const draft of callers) draft.ports.delete(text)
    const comment = isForwarded
      ? 'every external client: another node forwarded these connections, and the client’s address was lost'
      : 'every public client'
    const time = callers.reduce((newest, draft) => Math.max(newest, draft.newest), 0)
    const peer = { kind: 'world', isPublicOnly: !isForwarded, except: denied } as const
    addRule(ingress, { peer, ports: [port], comments: [comment], time, isOwn: true })
    opened.push(text)
  }
  for (const draft of clients) if (draft.ports.size === 0) ingress.delete(keyOfPeer(draft.peer))
  if (opened.length === 0) return []
  const { kind, namespace, name } = target
  const message = `its policy opens ${joinWithLimit(opened.sort(compareText))} to clients outside the cluster that were not recorded`
  const hint = 'if only known clients may connect, replace the rule with their CIDRs'
  return [generateFinding('generate.public-clients', { message, hint, object: { kind, namespace, name } })]
}

/** Reports the public clients that are still allowed one by one. A visitor's address rarely stays the same. */
export function publicClientFindings({ target, ingress }: WorkloadRuleDrafts): readonly Finding[] {
  const addresses = [...ingress.values()].filter(isExternal).map(addressOf).sort(compareText)
  if (addresses.length === 0) return []
  const { kind, namespace, name } = target
  const message = `its policy allows only the recorded public ${addresses.length === 1 ? 'client' : 'clients'} ${joinWithLimit(addresses)} by IP, so it denies every other visitor`
  const hint = 'if the port is public, replace the rule with an ipBlock for 0.0.0.0/0'
  return [generateFinding('generate.public-client-by-ip', { message, hint, object: { kind, namespace, name } })]
}

function addressOf({ peer }: RuleDraft): string {
  return peer.kind === 'address' ? peer.address : ''
}

function isExternal(draft: RuleDraft): boolean {
  return addressOf(draft) === worldAddress || classifyAddress(addressOf(draft)) === 'internet'
}
