/** The further traffic of a declared call to a node port, an external IP, a load balancer or a host port. */
import { printIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import type { DeclaredConnection } from '#diagnosis/dependencies/declared-connections'
import { entranceNeedsOf } from '#diagnosis/dependencies/entrance-needs'
import type { DeclaredEnd, DeclaredTraffic } from '#policies/rules/declared-rules'

const anywhere = (...entities: string[]): DeclaredEnd => ({ kind: 'peer', peer: { kind: 'anywhere', entities } })

/** `direct` is the traffic between the two pods. The policies of either can see a node or an address in place of the other. */
export function withEntranceTraffic(
  context: Context,
  connection: DeclaredConnection,
  direct: readonly DeclaredTraffic[],
): readonly DeclaredTraffic[] {
  const [first] = direct
  if (first?.port === undefined || connection.resolution.dependency.entrance === undefined) return direct
  const { sources, destinations, isUnknown } = entranceNeedsOf(context, connection)
  const { source, target, port } = first
  const comment = `${first.comment}, through a node`
  const nodes = anywhere('host', 'remote-node')
  const forwarder = sources.some(({ kind }) => kind === 'entity') ? anywhere('world', 'host', 'remote-node') : nodes
  const toServer = sources.length > 0 || isUnknown ? [{ source: forwarder, target, port, comment }] : []
  const fromClient = destinations.map(({ endpoint, port: called }): DeclaredTraffic => {
    const address = endpoint.kind === 'address' ? printIp(endpoint.ip) : undefined
    const seen: DeclaredEnd = address === undefined ? nodes : { kind: 'peer', peer: { kind: 'address', address } }
    return { source, target: seen, port: { ...port, port: called }, comment }
  })
  return [
    ...direct,
    ...toServer,
    ...new Map(fromClient.map((one) => [JSON.stringify([one.target, one.port]), one])).values(),
  ]
}
