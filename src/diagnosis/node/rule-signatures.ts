/**
 * Splits the text of a node's rules by Service. Most nodes have the same rules in another order, so a Service needs to be
 * traced on only one of them.
 */
import { addToGroup } from '#base/group-by'
import { policyChainPattern, type RuleText } from './snapshot-rules'

export type RuleSignatures = {
  /** Every rule that belongs to no Service and can change where a Service's packets go. */
  readonly general: string
  readonly ofService: (key: string) => string
}

const serviceChain = /^KUBE-(?:SVC|SVL|EXT|FW|XLB|SEP)-/
/** The per-pod chains of the CNI plugins, which masquerade and publish host ports. */
const podChain = /^CNI-/
const nftService = /[A-Z2-7]{8}-([a-z0-9-]+\/[a-z0-9-]+)\/|comment "([a-z0-9-]+\/[a-z0-9-]+)"/g

type Draft = { readonly general: string[]; readonly services: Map<string, string[]> }

/** `own` lists the node's addresses and pod CIDRs, which are replaced by placeholders. */
export function ruleSignaturesOf(texts: readonly RuleText[], own: readonly string[]): RuleSignatures {
  const draft: Draft = { general: [], services: new Map() }
  for (const { name, text } of texts) {
    const part = name.slice(name.lastIndexOf('/') + 1)
    draft.general.push(part)
    if (part.includes('tables-')) splitIptables(draft, text, part)
    else if (part === 'nftables') splitNftables(draft, text)
    else if (part === 'ipvs') draft.general.push(text.replace(/ +\d+ +\d+ *$/gm, ''))
    else
      draft.general.push(
        ...text
          .split('\n')
          .filter((line) => line.startsWith('add ') && !line.startsWith('add cali'))
          .sort(),
      )
  }
  const pattern = new RegExp(`(?<![\\w.:])(?:${own.join('|').replaceAll('.', '\\.') || '$^'})(?![\\w.])`, 'g')
  return {
    general: draft.general.join('\n').replace(pattern, (text) => `<${own.indexOf(text)}>`),
    ofService: (key) => draft.services.get(key)?.sort().join('\n') ?? '',
  }
}

function splitIptables({ general, services }: Draft, text: string, part: string): void {
  const chains = new Map<string, string[]>()
  const entries: (readonly [string, string])[] = []
  for (const line of text.split('\n')) {
    const chain = /^(?::|-A )(\S+)/.exec(line)?.[1]
    if (chain === undefined || policyChainPattern.test(chain) || podChain.test(chain)) continue
    if (line.startsWith(':')) {
      if (!serviceChain.test(chain)) general.push(line.replace(/ \[.*/, ''))
      continue
    }
    if (serviceChain.test(chain)) {
      addToGroup(chains, chain, line)
      continue
    }
    const service = chain.startsWith('KUBE-') ? /--comment "?([a-z0-9-]+\/[a-z0-9-]+)/.exec(line)?.[1] : undefined
    if (service !== undefined) entries.push([service, line])
    else if (!/ -j CNI-[0-9a-f]+$/.test(line)) general.push(line)
  }
  for (const [service, entry] of entries) {
    const lines = [entry]
    const seen = new Set<string>()
    for (const line of lines) {
      const target = line.slice(line.lastIndexOf(' ') + 1)
      if (!seen.has(target)) lines.push(...(chains.get(target) ?? []))
      seen.add(target)
    }
    addToGroup(services, service, `${part} ${lines.join('\n')}`)
  }
}

function splitNftables({ general, services }: Draft, text: string): void {
  const blocks = text.replace(/ counter packets \d+ bytes \d+/g, '').split(/^(?=\t(?:chain|set|map) |table )/m)
  for (const block of blocks) {
    const header = block.slice(0, block.indexOf('\n'))
    const owner = [...header.matchAll(nftService)][0]?.[1]
    if (owner !== undefined) {
      // The elements of an affinity set are its current clients.
      addToGroup(services, owner, block.replace(/\s*elements = \{[^}]*\}/, '').replace(/[\s}]+$/, ''))
      continue
    }
    for (const line of block.split('\n')) {
      const element = line.replace(/^\s*(elements = \{ )?|(,| \})$/g, '')
      const owners = header.startsWith('\tchain') ? [] : [...line.matchAll(nftService)]
      for (const [, inChain, inComment] of owners)
        addToGroup(services, inChain ?? inComment ?? '', `${header} ${element}`)
      if (owners.length === 0) general.push(element)
    }
  }
}
