/** The network map in its four modes. */

import Type, { type Static } from 'typebox'
import { badArgument } from '#base/failure'
import { pluralize } from '#base/text'
import type { TrafficFilter } from '#broker/store/reads/traffic-store'
import { type DirectoryIndex, emptyDirectory, indexDirectory } from '#flows/directory'
import { printInstant } from '#flows/instant'
import { inNamespaces, withSilenceNote } from '#query/map/declared-map'
import { joinUsage } from '#query/map/join-usage'
import type { MapEdge, NetworkMap } from '#query/map/network-map'
import { observedMap } from '#query/map/observed-map'
import type { TrafficTotal } from '#query/map/traffic-total'
import type { QueryParameters } from '#wire/flow-query'
import { causeFields } from '#wire/health-record'
import { MapRecord } from '#wire/map-record'
import { Problem } from '#wire/problem'
import { enumSchema } from '#wire/schema-parts'
import type { App } from '../app'
import { readDependenciesOfRange } from '../nodes/read-dependencies'
import { flowParameters, readAccessConfig, strictQuerySchema } from '../routes/v1-parameters'
import { readTrafficFilter } from './traffic-filter'
import { noCausesNote, requireBroker, requireObjects, sharedTask, type UiBackend, unlessStopped } from './ui-backend'

const maxSums = 100_000

export function addMapRoute(app: App, backend: UiBackend): void {
  const declaredMapOf = sharedTask(backend, 'declaredMap')
  const schema = {
    tags: ['ui'],
    summary:
      'Get the network map: observed traffic, declared dependencies, allowed connections, or those that were not used',
    querystring: strictQuerySchema({
      ...flowParameters,
      mode: Type.Optional(
        enumSchema(
          ['observed', 'declared', 'allowed', 'unused'],
          'Defaults to observed. The other modes filter only by namespace and time',
        ),
      ),
    }),
    response: { 200: MapRecord, 404: Problem },
  }
  app.get('/api/v1/map', { config: readAccessConfig, schema }, async (request, reply) => {
    const { mode = 'observed', namespace = [], since, until, ...others } = request.query as QueryParameters
    const [unsupported] = mode === 'observed' ? [] : Object.keys(others)
    if (unsupported !== undefined) throw badArgument(`The ${unsupported} filter works only with mode=observed.`)
    if (mode === 'allowed')
      return mapRecord(await backend.analyze(requireObjects(backend), 'allowedMap', [namespace].flat()))
    if (mode === 'declared' && backend.broker === undefined)
      return mapRecord(withSilenceNote(inNamespaces(await declaredMapOf(requireObjects(backend)), [namespace].flat())))
    const filter = readTrafficFilter({ ...others, namespace, since, until }, requireBroker(backend), reply)
    if (filter === undefined) return reply
    const namespaces = [namespace].flat()
    if (mode === 'declared') {
      const context = requireObjects(backend)
      const [declared, used] = await Promise.all([declaredMapOf(context), readObservedMap(backend, filter, undefined)])
      return mapRecord(inNamespaces(joinUsage(declared, used, !used.isTruncated), namespaces))
    }
    const edges = {
      ...filter,
      ...(namespaces.length > 0 && { namespaces }),
      visibleNamespaces: request.caller?.namespaces,
    }
    const [observed, older] = await Promise.all([
      readObservedMap(backend, filter, request.caller?.namespaces),
      Object.keys(others).length === 0 ? requireBroker(backend).store.olderEdges(edges) : 0,
    ])
    const map =
      mode === 'observed'
        ? observed
        : await backend.analyze(requireObjects(backend), 'allowedMap', namespaces, observed)
    const note = `Outside this time range: ${pluralize(older, 'older edge')} of running workloads.`
    return mapRecord(older === 0 ? map : { ...map, notes: [...map.notes, note] })
  })
}

function mapRecord({ nodes, edges, notes }: NetworkMap): Static<typeof MapRecord> {
  return { nodes, notes, edges: edges.map(edgeRecord) }
}

function edgeRecord(edge: MapEdge): Static<typeof MapRecord>['edges'][number] {
  if (edge.cause === undefined) return edge as Omit<MapEdge, 'cause'>
  const { cause, ...rest } = edge
  return { ...rest, ...causeFields(cause) }
}

export async function readObservedMap(
  backend: UiBackend,
  filter: TrafficFilter,
  visible: readonly string[] | undefined,
): Promise<NetworkMap & { readonly isTruncated: boolean }> {
  const broker = requireBroker(backend)
  const { store, clock } = broker
  const [{ sums, isTruncated, asOf }, newest = 0, dependencies] = await Promise.all([
    store.traffic.sums(filter, maxSums, clock.now()),
    // A namespaced caller gets the current time, because the newest flow may belong to a namespace that it cannot read.
    visible === undefined ? store.traffic.newest() : clock.now(),
    readDependenciesOfRange(broker, filter, backend.current()),
  ])
  const recorded = observedMap(
    sums,
    await directoryFor(backend, sums, visible),
    Math.min(newest, filter.until),
    dependencies,
  )
  // Only cluster-wide callers get causes, because a cause can name a policy of another namespace.
  const map =
    visible === undefined && recorded.edges.some(({ cause }) => cause)
      ? await unlessStopped(backend.analyze(backend.current(), 'failureCauses', recorded))
      : recorded
  const notes = [
    ...(map === undefined ? [noCausesNote] : []),
    ...(isTruncated ? ['Showing only drops and the busiest traffic. Add a filter or narrow the time range.'] : []),
    ...(asOf === undefined
      ? []
      : [`Summarized at ${printInstant(asOf).slice(11, 19)} UTC. Choose a range under 3 hours to see newer flows.`]),
  ]
  return { ...(map ?? recorded), notes, isTruncated }
}

/** Reads only the pods that the map needs, because reading every pod is slow. */
export async function directoryFor(
  backend: UiBackend,
  sums: readonly TrafficTotal[],
  visible: readonly string[] | undefined,
): Promise<DirectoryIndex> {
  const isNeeded = sums.some(
    ({ peer, detail }) => peer.kind === 'private-network' || (peer.kind === 'service' && detail?.backend === undefined),
  )
  return isNeeded ? visiblePart(await backend.directory(), visible) : indexDirectory(emptyDirectory)
}

function visiblePart(directory: DirectoryIndex, visible: readonly string[] | undefined): DirectoryIndex {
  if (visible === undefined) return directory
  return indexDirectory({
    ...emptyDirectory,
    pods: visible.flatMap((namespace) => directory.podsByNamespace.get(namespace) ?? []),
    services: directory.services.filter(({ namespace }) => visible.includes(namespace)),
  })
}
