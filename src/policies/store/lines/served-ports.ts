/** The field `ports` of a `workload` line, such as `80:8080,9090,53/UDP`. `80:8080` is a Service's port with that of the pods. */

import { distinctValues } from '#base/distinct-values'
import { parsePort } from '#base/port-range'
import { compareText } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'

/** `called` is the port that a client uses, which a Service can translate. */
export type ServedPort = { readonly protocol: string; readonly called: number; readonly port: number }

export function parseServedPorts(text: string, place: string): readonly ServedPort[] {
  return text.split(',').map((entry) => {
    const [, first = '', second = first, protocol = 'TCP'] =
      /^(\d+)(?::(\d+))?(?:\/(TCP|UDP|SCTP))?$/i.exec(entry) ?? []
    const [called, port] = [parsePort(first), parsePort(second)]
    if (!called || !port)
      throw badRequest(`${place}: expected ports such as ports=80:8080,9090,53/UDP, and found ${entry}`)
    return { protocol: protocol.toUpperCase(), called, port }
  })
}

export function printServedPorts(ports: readonly ServedPort[]): string {
  const isImplied = ({ protocol, called, port }: ServedPort): boolean =>
    called === port &&
    ports.some((other) => other.protocol === protocol && other.port === port && other.called !== port)
  return distinctValues(ports)
    .filter((one) => !isImplied(one))
    .sort((a, b) => compareText(a.protocol, b.protocol) || a.port - b.port || a.called - b.called)
    .map(({ protocol, called, port }) => `${called === port ? '' : `${called}:`}${printServedPort({ protocol, port })}`)
    .join()
}

export function printServedPort({ protocol, port }: Pick<ServedPort, 'protocol' | 'port'>): string {
  return protocol === 'TCP' ? `${port}` : `${port}/${protocol}`
}
