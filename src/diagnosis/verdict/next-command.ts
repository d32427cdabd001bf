/** The one command that adds the most evidence to an answer without a cause. Words in capitals are for the user to fill in. */

import { canonicalIp } from '#base/ip'
import { shellCommand } from '#base/shell-command'
import { momentMs, printTime } from '#diagnosis/evidence/moment'
import { workloadIdOfPod, workloadOfPod } from '#flows/pod-workload'
import { printRequest } from '#network/routes/http-request'
import { hasPlaceholderName, type Pod } from '#objects/model/pod'
import { portOf, printAddress } from '#objects/reports/connection-error'
import type { PlacedSymptom, Question } from './question'

export function nextCommand(question: Question, isProbed: boolean, isPast = false): string {
  const { symptom, url, asked } = question
  // A probe would try today's pods.
  if (isPast && (symptom?.isOwnerGone || symptom?.moment)) return recordCommand(symptom, asked)
  const [call] = symptom?.basis.destination === 'guessed' ? [] : asked
  const { client: caller } = (url?.outbound?.external ?? call)?.dependency ?? {}
  const [client] =
    caller?.kind === 'workload' ? caller.workload.pods : call || url ? [] : (symptom?.located.client?.pods ?? [])
  const server = symptom?.located.backend ?? call?.backends?.[0]
  const probe = (target: string, source = client && workloadIdOfPod(client.meta)): string =>
    source
      ? shellCommand`portolan explain ${source} ${target} --probe`
      : shellCommand`portolan explain ${target} --probe`
  const { host, scheme } = symptom?.error ?? {}
  const port = (symptom && portOf(symptom.error)) ?? call?.dependency.port
  // A pasted path can hold a secret or change data, so only the user sends it.
  if (isProbed && host && scheme?.startsWith('http') && (symptom?.path ?? '/') !== '/')
    return probe(`${scheme}://${printAddress({ host, ...(port && { port }) })}/PATH`)
  if (server !== undefined && (isProbed || symptom?.client === 'kubelet')) return logsOf(server)
  if (url !== undefined)
    return isProbed ? shellCommand`curl -v -m 10 ${printRequest(url.request)}` : probe(printRequest(url.request))
  const proxyPath =
    symptom?.client === 'api-server' && symptom.error.stage !== 'dns' ? proxyPathOf(question) : undefined
  if (proxyPath !== undefined) return shellCommand`kubectl get --raw ${proxyPath}`
  if (call === undefined || isProbed) {
    if (client !== undefined) return logsOf(client)
    return symptom?.isToApiServer ? 'kubectl get --raw /readyz -v=6' : probe('TARGET', 'SOURCE')
  }
  // A node port or a load balancer is tried only at its own address.
  const isExposed =
    symptom?.subject?.kind === 'service' && canonicalIp(host ?? '') && !call.service?.clusterIPs.includes(host ?? '')
  if (isExposed && host && server) return probe(printAddress({ host, ...(port && { port }) }))
  const { namespace, name } = call.service?.meta ?? server?.meta ?? {}
  const isByHost = host !== undefined && (name === undefined || symptom?.error.problem === 'lookup')
  if (isByHost && symptom?.client !== 'pod')
    return port && symptom?.error.problem !== 'lookup'
      ? shellCommand`nc -vz -w 5 ${host} ${String(port)}`
      : shellCommand`nslookup ${host}`
  const inCluster = name && `${namespace}/${call.service ? 'svc' : 'pod'}/${name}`
  const target = (isByHost ? host : inCluster) ?? String(call.dependency.target)
  const number = isByHost
    ? port
    : (call.dependency.port ?? (call.ports?.length === 1 ? call.ports[0]?.port : undefined))
  const address = printAddress({ host: target, ...(number && { port: number }) })
  return client === undefined && (isByHost || server === undefined) ? probe(address, 'SOURCE') : probe(address)
}

function recordCommand(
  { error: { host = '' }, time = 0, moment, located }: PlacedSymptom,
  [call]: Question['asked'],
): string {
  if (moment === undefined) return shellCommand`portolan who ${host} --at ${printTime(time)}`
  const [pod] = located.client?.pods ?? call?.backends ?? []
  const service = call?.name && `${call.name.namespace}/svc/${call.name.name}`
  const end = canonicalIp(host) ?? (pod ? workloadIdOfPod(pod.meta) : (service ?? (host || 'TARGET')))
  const command = shellCommand`portolan flows ${end} --since ${printTime(time - momentMs)} --until ${printTime(time + momentMs)}`
  if (moment.broker === '') return `${command} --broker`
  return moment.broker === undefined ? command : command + shellCommand` --broker ${moment.broker}`
}

function logsOf(pod: Pod): string {
  const { kind, name } = workloadOfPod(pod.meta)
  const target = hasPlaceholderName(pod) ? `${kind.toLowerCase()}/${name}` : pod.meta.name
  return shellCommand`kubectl -n ${pod.meta.namespace} logs ${target} --since=10m`
}

/** The API server's proxy takes the same way as its own calls. */
function proxyPathOf({ symptom, asked: [call] }: Question): string | undefined {
  if (symptom?.subject?.kind === 'node') return `/api/v1/nodes/${symptom.subject.node.meta.name}/proxy/healthz`
  const port = call?.ports?.[0]?.port
  if (call?.name === undefined || port === undefined) return undefined
  const scheme = symptom?.error.scheme === 'https' || port === 443 ? 'https:' : ''
  return `/api/v1/namespaces/${call.name.namespace}/services/${scheme}${call.name.name}:${port}/proxy/`
}
