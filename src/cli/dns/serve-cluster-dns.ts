/** `portolan dns --serve`: serves the computed zone over UDP and TCP and logs each query, until interrupted. */

import { badArgument } from '#base/failure'
import { parseEndpoint, printEndpoint, printIp } from '#base/ip'
import type { AnsweredQuery } from '#cli/nameserver/answer-message'
import { type ListenAddress, serveDns } from '#cli/nameserver/serve-dns'
import type { DnsServer } from '#network/dns/build-dns-server'
import { describeResponse } from '#network/dns/cluster-responses'
import { syntheticAnswer } from '#network/dns/plugins/synthetic-answers'
import { isServiceName } from '#network/dns/zone/suggest-names'
import type { Cluster } from '#objects/model/cluster'
import type { DnsClient } from '#query/service/pod-resolver'
import { waitForInterrupt } from '../broker/serving'
import type { ExitCode } from '../command'
import type { Io } from '../io'

export type ServedZone = {
  readonly server: DnsServer
  readonly client: DnsClient
  readonly cluster: Cluster
  /** Attribute every query to the named pod instead of looking up the sender's address. */
  readonly isPodGiven: boolean
}

export async function serveClusterDns(
  io: Io,
  listen: ListenAddress,
  { server, client: asker, cluster, isPodGiven }: ServedZone,
): Promise<ExitCode> {
  const searches = [...asker.formed.conf.searches, ...podSearches(cluster)]
  const outside = syntheticAnswer({
    clusterZones: server.clusterZones,
    searches,
    isService: (name) => isServiceName(name, cluster),
  })
  const nameserver = await serveDns(listen, {
    answer: (question) => outside(question, server.answer(question)),
    takesOtherClasses: server.takesOtherClasses,
    ...(isPodGiven && { client: asker.client }),
    note: (answered) => io.out(printAnswered(answered)),
  })
  const { address, port } = nameserver
  io.err(
    `answering on ${printEndpoint(address, port)}, UDP and TCP; names outside the cluster resolve to placeholders (192.0.2.1, 2001:db8::1); press Ctrl-C to stop\n`,
  )
  await waitForInterrupt()
  await nameserver.close()
  return 0
}

export function parseDnsListenAddress(text: string): ListenAddress {
  const parsed = parseEndpoint(text)
  if (parsed === undefined) {
    throw badArgument(`--serve ${text}: write IP:PORT such as 127.0.0.1:5353, or [IP]:PORT for IPv6`)
  }
  return { address: printIp(parsed.ip), port: parsed.port ?? 53 }
}

function podSearches({ pods }: Cluster): readonly string[] {
  return [...new Set([...pods.values()].flatMap(({ dnsConfig }) => dnsConfig?.searches ?? []))]
}

function printAnswered({ from, transport, name, type, reply }: AnsweredQuery): string {
  const { rcode, answers, because, unsure = [] } = reply
  const result = describeResponse({ rcode, answers, because, isPositive: answers.length > 0 })
  const doubt = unsure.length === 0 ? '' : ` (unknown: ${unsure.join(', ')})`
  return `${from} ${transport} ${type} ${name} ${result}: ${because}${doubt}\n`
}
