/** Finds nodes that should handle a Service identically but do not. */
import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import type { ExplainFinding } from '#objects/model/explanation'
import type { NodeServiceResults } from '../evaluate-nodes'
import { explainFinding } from '../findings'
import { isRepresentative } from '../list-destinations'
import type { ServiceView } from '../service-view'
import type { NodeTraceResult } from '../trace-node'
import { tracedBackendAddresses } from './compare-rules'

type Described = { readonly label: string; readonly is: string; readonly should: string }

/** Returns one finding per Service, because nodes that differ on one port usually differ on all. */
export function compareNodes(view: ServiceView, nodes: readonly NodeServiceResults[]): readonly ExplainFinding[] {
  const byPlace = new Map<string, Described[]>()
  for (const { given, expected, label } of nodes) {
    for (const actual of given?.answers ?? []) {
      const wanted = expected.find((one) => one.destination === actual.destination && one.from === actual.from)
      if (wanted === undefined || !isRepresentative(actual)) continue
      const place = placeOf(actual)
      addToGroup(byPlace, place, { label, is: answerText(actual), should: answerText(wanted) })
    }
  }
  const disagreeing = [...byPlace].flatMap(([place, reported]) =>
    disagreement(reported).map((texts) => ({ place, texts })),
  )
  const [first] = disagreeing
  if (first === undefined) return []
  return [
    explainFinding('explain.nodes-disagree', {
      about: view.service.meta,
      message: `nodes route differently for ${joinWithLimit([...new Set(disagreeing.map(({ place }) => place))], 4)}: ${first.texts.join('; ')}`,
      evidence: disagreeing.slice(0, 10).flatMap(({ place, texts }) => texts.map((text) => `${place}: ${text}`)),
      hint: 'check kube-proxy on the node whose backends differ from the EndpointSlices',
    }),
  ]
}

/** Keys a node port without its address, which differs per node. */
function placeOf({ destination }: NodeTraceResult): string {
  const { kind, address, port, protocol } = destination
  return kind === 'node port' ? `node port ${port}/${protocol}` : `${address} port ${port}/${protocol}`
}

function answerText(answer: NodeTraceResult): string {
  const targets = [...tracedBackendAddresses(answer)].sort(compareText)
  if (targets.length > 0) return `sends to ${joinWithLimit(targets, 6)}`
  const { kind } = answer.trace.verdict
  return kind === 'allowed' ? 'has no rule for it' : `says ${kind}`
}

/** Finds nodes that should give the same result but do not, grouped by their actual result. */
function disagreement(reported: readonly Described[]): readonly (readonly string[])[] {
  const byShould = new Map<string, Map<string, string[]>>()
  for (const { label, is, should } of reported) {
    const groups = getOrAdd(byShould, should, () => new Map<string, string[]>())
    groups.set(is, [...(groups.get(is) ?? []), label])
  }
  return [...byShould.values()]
    .filter((groups) => groups.size > 1)
    .map((groups) =>
      [...groups].map(([is, labels]) => `${labels.length > 1 ? 'each of ' : ''}${joinWithLimit(labels, 6)} ${is}`),
    )
}
