/** Finds the namespaces whose external connections Hubble records without names. It has names only behind a DNS rule. */
import { LRUCache } from 'lru-cache'
import { isHostName } from '#flows/flow-detail'
import { isToInternet } from '#flows/missing-names'
import type { ObservedFlow } from '#flows/observed-flow'
import type { AgentState } from '#wire/agent-report'

export type NameCheck = {
  readonly note: (flow: ObservedFlow) => void
  readonly state: () => Pick<AgentState, 'namespacesWithoutNames'>
}

const dayMs = 86_400_000

export function createNameCheck(): NameCheck {
  const named = new LRUCache<string, true>({ max: 1000, ttl: dayMs })
  const unnamed = new LRUCache<string, true>({ max: 100, ttl: dayMs })
  return {
    note(flow) {
      const { namespace } = flow.pod
      if (namespace === null || !isToInternet(flow) || !isHostName(namespace)) return
      const namespaces = flow.detail?.dnsName === undefined ? unnamed : named
      namespaces.set(namespace, true)
    },
    state() {
      const namespaces = [...unnamed.keys()].filter((namespace) => !named.has(namespace)).sort()
      return namespaces.length > 0 ? { namespacesWithoutNames: namespaces } : {}
    },
  }
}
