/** Finds, for each open policy of a rendered chart, the value that turns it off. */

import { recordOf, recordsIn } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Meta } from '#objects/model/meta'
import { isPruned } from '#policies/files/policy-fate'
import { contentOf, isNetworkPolicy, refOfManifest } from '#policies/files/policy-manifest'
import type { ChartRemedy, PolicyRelease } from '#policies/files/policy-release'
import type { RenderedChart } from '../../repository/rendered-chart'
import { type GroupedRepository, holds } from '../group-pieces'
import type { Piece, TracedPolicy } from '../trace-policies'
import { titleOfObject } from './compare-renders'
import { locateValues } from './locate-values'
import { proveValues } from './prove-values'

/** `only` is the namespace that the user has named. The head of a change gets remedies only for its changed policies. */
export async function findRemedies(
  repository: GroupedRepository,
  only: string | undefined,
): Promise<ReadonlyMap<RawObject, ChartRemedy | null>> {
  const unchanged = new Set(
    repository.base?.pieces.flatMap(({ policies }) => policies.map(({ object }) => contentOf(object))),
  )
  const pieces = repository.entryPoints
    .filter(({ isRelated, isSample }) => isRelated && !isSample)
    .flatMap((entry) => entry.pieces)
    .filter((piece) => piece.charts.length > 0)
    .filter((piece) => only === undefined || holds(repository, piece, { namespace: only, isOnly: true }))
  const remedies = new Map<RawObject, ChartRemedy | null>()
  for (const piece of pieces) {
    const open = piece.policies.filter(({ object }) => mayBeOpen(object) && !unchanged.has(contentOf(object)))
    for (const chart of piece.charts) {
      const own = open.flatMap((policy) => {
        const found = findInCharts(piece, policy)
        return found?.chart === chart ? { object: policy.object, title: titleOfObject(found.object) } : []
      })
      if (own.length === 0) continue
      const switches = await proveValues(
        chart,
        own.map(({ title }) => title),
      )
      for (const { object, title } of own) {
        const found = switches.get(title)
        remedies.set(object, found ? { ...found, place: locateValues(repository, piece, chart, found) } : null)
      }
    }
  }
  return remedies
}

/** Returns the release whose chart renders a policy, with what the search has found for that policy. */
export function releaseOfRendered(
  { remedies }: GroupedRepository,
  piece: Piece,
  policy: TracedPolicy,
  namespace: string,
): PolicyRelease | undefined {
  const found = findInCharts(piece, policy)
  if (found === undefined) return undefined
  const { release } = found.chart
  const remedy = remedies?.get(policy.object)
  const { kind, name, namespace: own } = refOfManifest(policy.object)
  const kept = staysInCluster(policy.object) && { kept: { kind, namespace: own || namespace, name } }
  return {
    name: release.name,
    namespace: release.namespace ?? namespace,
    isRendered: true,
    ...(remedy === null
      ? { withoutRemedy: [titleOfObject(found.object)] }
      : remedy && { remedies: [{ ...remedy, ...kept }] }),
  }
}

function staysInCluster({ value }: RawObject): boolean {
  const { labels, annotations } = recordOf(value.metadata)
  const marks = { labels: recordOf(labels), annotations: recordOf(annotations) } as Pick<Meta, 'labels' | 'annotations'>
  return !isPruned(marks, true)
}

/** Returns the chart whose template renders a policy, and the policy as Helm prints it. A kustomization can add to its name. */
function findInCharts(
  { charts }: Piece,
  { object, source }: TracedPolicy,
): { readonly chart: RenderedChart; readonly object: RawObject } | undefined {
  if (source !== undefined) return undefined
  const nameOf = (one: RawObject): string => refOfManifest(one).name
  return charts
    .flatMap((chart) => chart.objects.filter(isNetworkPolicy).map((own) => ({ chart, object: own })))
    .filter((one) => one.object.kind === object.kind && nameOf(object).includes(nameOf(one.object)))
    .sort((a, b) => nameOf(b.object).length - nameOf(a.object).length)[0]
}

/** False for a NetworkPolicy whose peers are all pods of its own namespace. That only saves renders: the review decides what is open. */
function mayBeOpen({ kind, value }: RawObject): boolean {
  const { ingress, egress } = recordOf(value.spec)
  const mayAdmitCrowd = (peers: unknown): boolean =>
    recordsIn(peers).length === 0 || recordsIn(peers).some((peer) => 'ipBlock' in peer || 'namespaceSelector' in peer)
  return (
    kind !== 'NetworkPolicy' ||
    recordsIn(ingress).some(({ from }) => mayAdmitCrowd(from)) ||
    recordsIn(egress).some(({ to }) => mayAdmitCrowd(to))
  )
}
