/** Resolves the backend references of Ingress and Gateway API routes. */
import type { Cluster } from '#model/cluster'
import type { Route, RouteBackend } from '#model/route'
import type { Service, ServicePort } from '#model/service'

export function backendPort({ meta }: Route, { port }: RouteBackend, { ports }: Service): ServicePort | undefined {
  const protocol = meta.kind === 'UDPRoute' ? 'UDP' : 'TCP'
  return ports.find((one) => one.protocol === protocol && (one.port === port || one.name === port))
}

export function isPermitted({ referenceGrants }: Cluster, { meta, isMesh }: Route, backend: RouteBackend): boolean {
  if (backend.namespace === meta.namespace || isMesh === true) return true
  return [...referenceGrants.values()].some(
    (grant) =>
      grant.meta.namespace === backend.namespace &&
      grant.from.some(({ kind, namespace }) => kind === meta.kind && namespace === meta.namespace) &&
      grant.services.some(({ name = backend.name }) => name === backend.name),
  )
}
