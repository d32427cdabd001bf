/** Reads the map, with the most specific cause on each edge. */
import type { paths } from 'portolan-openapi'
import type { NetworkMap } from '#query/map/network-map'
import { api, bodyOf } from './client'

type Query = NonNullable<paths['/api/v1/map']['get']['parameters']['query']>

export async function readMap(query: Query, signal: AbortSignal): Promise<NetworkMap> {
  const map = await bodyOf(api.GET('/api/v1/map', { params: { query }, signal }))
  return { ...map, edges: map.edges.map((edge) => (edge.failure ? { ...edge, cause: edge.failure } : edge)) }
}
