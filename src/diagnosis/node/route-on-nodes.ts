/** Supplies a path with the real rules and routes of the nodes. */
import { checkHop } from '#analysis/node/check-hop'
import type { Context } from '#context/context'
import { printRoute } from '#host-network/look-up-route'
import type { PathSettings } from '#kube-proxy/path/path-context'
import { nodeStateOf, rulesOfNode } from './node-state'

/** Builds the path settings that use real node state. Rules are parsed only for the nodes that the packet crosses. */
export function nodeStateSettings(context: Context): Required<Pick<PathSettings, 'rulesets' | 'route'>> {
  const given = new Map(context.rules.map((dump) => [dump.node ?? '', dump]))
  const hasState = context.nodes !== undefined || context.rules.some(({ routes }) => routes !== undefined)
  if (!hasState) return { rulesets: given, route: () => undefined }
  const { network, withRules } = nodeStateOf(context)
  const parsed = parsedRules.get(context) ?? new Map()
  parsedRules.set(context, parsed)
  return {
    rulesets: {
      has: (node) => given.has(node) || withRules.has(node),
      get(node) {
        if (!parsed.has(node)) parsed.set(node, given.get(node) ?? rulesOfNode(context, node))
        return parsed.get(node)
      },
    },
    route(hop) {
      const result = checkHop(network, hop)
      if (result === undefined) return undefined
      const { route, fault, doubt } = result
      const object = { kind: 'Node', name: hop.node }
      const text = route && printRoute(route)
      if (fault !== undefined) {
        const sentence = `on node ${hop.node}, ${fault.message}`
        return { text, verdict: { kind: 'dropped', because: [{ code: fault.code, sentence, object }] } }
      }
      if (doubt === undefined) return { text }
      return { text, verdict: { kind: 'unknown', because: [{ code: 'path.default-route', sentence: doubt, object }] } }
    },
  }
}

const parsedRules = new WeakMap<Context, Map<string, ReturnType<typeof rulesOfNode>>>()
