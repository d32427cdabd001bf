/** The routes that a caller with only some namespaces may use. A route that is not listed here is forbidden. */
import type { FastifyRequest } from 'fastify'

/** The routes that a namespaced user may call. Each filters its response by `caller.namespaces`, or has no namespaced data. */
const filteredRoutes = new Set([
  ...[
    'flows',
    'flows/stream',
    'edges',
    'timeline',
    'top',
    'applied-review',
    'pods',
    'services',
    'workloads',
    'namespaces',
    'memory',
    'targets',
    'targets/filter',
    'server',
  ].map((path) => `/api/v1/${path}`),
  ...[
    '/pod/traffic',
    '/pod/traffic/:name',
    '/pod/info',
    '/pod/list/:node',
    '/pod/syscalls/:name',
    '/svc/info',
    '/version',
  ],
])

type Fields = { readonly namespace?: string | string[]; readonly mode?: string }

/** Returns why the request is forbidden, if it is. */
export function namespaceAccessError(
  { routeOptions: { url = '' }, params, query }: FastifyRequest,
  allowed: readonly string[],
): string | undefined {
  const requireNamespace = ({ namespace = '' }: Fields): string | undefined =>
    [namespace].flat().every((one) => allowed.includes(one))
      ? undefined
      : `specify a namespace in which you may list pods: ${allowed.join(', ')}`
  if (filteredRoutes.has(url)) return undefined
  if (url === '/api/v1/map' && ((query as Fields).mode ?? 'observed') === 'observed') return undefined
  // Connections feed policy generation, where a silently partial result would block real traffic.
  if (url === '/api/v1/connections' || url === '/pod/name/:name') return requireNamespace(query as Fields)
  if (/^\/api\/v1\/(pods|services)\/:namespace\/:name$/.test(url)) return requireNamespace(params as Fields)
  return 'this request uses data from every namespace, so it requires permission to list pods cluster-wide'
}
