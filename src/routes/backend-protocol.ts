/** Finds a backend that speaks TLS while its proxy does not, or the reverse. A probe of the port shows what it speaks. */
import { type Pod, resolvePort } from '#model/pod'
import type { Route } from '#model/route'
import type { Service, ServicePort } from '#model/service'
import { nginxPrefix } from './controllers'
import type { EntryPoint } from './entry-points'

export type ProtocolMismatch = { readonly sendsTls: boolean; readonly probe: string; readonly fix: string }

type Backend = {
  readonly service: Service
  readonly port: ServicePort
  readonly pod: Pod
  readonly settings: Pod['settings']
}

const schemeAnnotation = 'traefik.ingress.kubernetes.io/service.serversscheme'

export function protocolMismatch(
  { controller }: EntryPoint,
  { meta, ingress }: Route,
  { service, port, pod, settings }: Backend,
): ProtocolMismatch | undefined {
  const { protocolAnnotation, order } = controller
  const number = resolvePort(pod, port.targetPort)
  const probe = settings?.probes.find((one) => one.protocol.startsWith('HTTP') && resolvePort(pod, one.port) === number)
  if (probe === undefined || meta.annotations[`${nginxPrefix}ssl-passthrough`] === 'true') return undefined
  const isNamedTls = port.port === 443 || port.name.startsWith('https')
  const given =
    protocolAnnotation !== undefined
      ? (meta.annotations[protocolAnnotation] ?? 'http')
      : order === 'traefik' && ingress !== undefined
        ? (service.meta.annotations[schemeAnnotation] ?? (isNamedTls ? 'https' : 'http'))
        : undefined
  const sendsTls = /^(?:https|grpcs)$/i.test(given ?? '')
  if (given === undefined || /auto/i.test(given) || sendsTls === (probe.protocol === 'HTTPS')) return undefined
  const fix = protocolAnnotation
    ? `annotate the Ingress with ${protocolAnnotation}: ${probe.protocol}`
    : `annotate the Service with ${schemeAnnotation}: ${probe.protocol.toLowerCase()}`
  return {
    sendsTls,
    probe: `the ${probe.field} of container ${probe.container} uses ${probe.protocol} on port ${number}`,
    fix,
  }
}
