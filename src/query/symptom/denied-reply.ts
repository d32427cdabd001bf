/** Recognizes a record of a reply packet, whose sender is the server, if the record has no TCP flags that show it. */

import { printEndpoint } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { ownerOfAddress } from '#diagnosis/context/names/name-index'
import type { RecordedSymptom as Symptom } from '#diagnosis/evidence/moment'
import type { Cluster } from '#objects/model/cluster'
import { servicesSelecting } from '#objects/model/cluster-index'
import { resolvePort } from '#objects/model/pod'

/** The start of Linux's default `ip_local_port_range`. */
const firstEphemeralPort = 32_768
const firstUnprivilegedPort = 1024

/** Returns the symptom of the connection that the reply belongs to. Any other symptom is unchanged. */
export function withServerOfReply({ cluster }: Context, symptom: Symptom): Symptom {
  const { clientAddress: sender, senderPort, error } = symptom
  const { host: receiver, port = 0 } = error
  if (sender === undefined || senderPort === undefined || receiver === undefined) return symptom
  if (port < firstEphemeralPort || declaresPort(cluster, receiver, port)) return symptom
  if (senderPort >= firstUnprivilegedPort && !declaresPort(cluster, sender, senderPort)) return symptom
  return {
    ...symptom,
    clientAddress: receiver,
    senderPort: undefined,
    error: { ...error, host: sender, port: senderPort, text: error.text.replace(/^packet\b/, 'reply packet') },
    text: printEndpoint(sender, senderPort),
  }
}

function declaresPort(cluster: Cluster, address: string, port: number): boolean {
  const owner = ownerOfAddress(cluster, address, port)
  if (owner?.kind === 'service') return owner.port !== undefined || owner.service.ports.some((one) => one.port === port)
  if (owner?.kind !== 'pod') return false
  const { pod } = owner
  const services = servicesSelecting(cluster, { meta: pod.meta, template: { labels: pod.meta.labels, spec: pod } })
  return (
    pod.containers.some(({ ports }) => ports.some(({ containerPort }) => containerPort === port)) ||
    services.some(({ ports }) => ports.some(({ targetPort }) => resolvePort(pod, targetPort) === port))
  )
}
