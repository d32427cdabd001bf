/** What a user saw, as far as the text alone shows it. The cluster decides later what the text names. */

import { canonicalIp } from '#base/ip'
import { kubeletPort } from '#objects/model/control-plane'
import {
  type Address,
  addressIn,
  type ConnectionError,
  errorOfPhrase,
  parseConnectionError,
  statusError,
  usualPortIn,
} from './connection-error'
import type { FlowLine } from './flow-line'
import { guessError, isVague, mentionsFailedLookup, unknownError } from './guess-error'
import { parseHubbleLine } from './hubble-line'
import { parseLabeledLine } from './labeled-line'
import { parseMonitorLine } from './monitor-line'
import { timeOfText } from './time-of-text'

export type Symptom = {
  /** The kind of error, the status and the written destination. The ID is `other` if the words do not show the kind. */
  readonly error: ConnectionError
  /** The request is matched with routes. Its path can hold a secret, so it is neither printed nor sent. */
  readonly method?: string | undefined
  readonly path?: string | undefined
  /** In milliseconds since the epoch. */
  readonly time?: number | undefined
  /** Of the earliest line, if `count` is above one. `time` is that of the latest. */
  readonly firstTime?: number | undefined
  /** The time has no zone, and is read as UTC. */
  readonly lacksZone?: boolean | undefined
  /** The pod or the program that logged the error, as the log's prefix or envelope names it. */
  readonly writer?: { readonly name: string; readonly namespace?: string | undefined } | undefined
  /** The client's address, if a flow event gives it and names no pod. */
  readonly clientAddress?: string | undefined
  /** Its port, if the event can also be about a reply, whose sender is the server. */
  readonly senderPort?: number | undefined
  readonly client: 'pod' | 'api-server' | 'kubelet' | 'outside'
  readonly isToApiServer: boolean
  /** The error arose at the proxy that `HTTPS_PROXY` or a like setting names. */
  readonly isThroughProxy: boolean
  /** A reverse proxy reports about its backend. */
  readonly isOfReverseProxy: boolean
  /** The line is from a flow log, such as that of Hubble, which names both ends. */
  readonly isFlowEvent?: true
  readonly isAudited?: true
  /** Set if what the client takes for an address cannot be one. */
  readonly addressFlaw?: AddressFlaw | undefined
  /** The report without its stack frames, and the line of it that has the error. Neither is masked. */
  readonly text: string
  readonly line: string
  readonly count: number
  /** The log goes on without this error for much longer than its usual interval. */
  readonly hasStopped?: boolean | undefined
  /** All lines of a short text, for a report that names nothing itself. */
  readonly surroundings?: readonly string[] | undefined
}

export type AddressFlaw = 'variable' | 'no-host' | 'malformed'

/** A report is one line, or a message and the exceptions below it. */
export function parseSymptom(report: readonly string[]): Symptom {
  const [first = ''] = report
  const flow = parseFlowLine(first)
  if (flow !== undefined) return symptomOfFlow(flow, first)
  const lines = report.map((line) => line.replace(sourceField, ''))
  const text = lines.join('\n')
  const { error, line } = innermostError(lines)
  const address = error.host === undefined && !error.isAccessLog && error.id !== 'at-sign' ? destinationIn(lines) : {}
  const resolver = error.problem === 'lookup' ? resolverIn(text) : undefined
  const port = Number(
    portAlone.exec(text.replace(resolverField, ''))?.[1] ?? (toKubelet.test(text) ? kubeletPort : Number.NaN),
  )
  const usualPort = usualPortIn(text)
  const located = {
    ...(port < 65536 && { port }),
    ...(usualPort && { usualPort }),
    ...error,
    ...address,
    ...(resolver && { resolver }),
  }
  // An SRV query has the port's name and the protocol before the host.
  const host = located.host?.replace(/^_[^.]+\._(?:tcp|udp)\./, '')
  return {
    error: { ...located, ...(host && { host }) },
    ...requestIn(text, located),
    ...timeOfText(report[0] ?? ''),
    client: clientOf(text),
    isToApiServer: toApiServer.test(text),
    isThroughProxy: throughProxy.test(text),
    isOfReverseProxy: /\bupstream(?:\b|_)/i.test(text),
    addressFlaw: addressFlawIn(line, error),
    text,
    line: report[lines.indexOf(line)] ?? line,
    count: 1,
  }
}

export function parseFlowLine(line: string): FlowLine | undefined {
  return parseMonitorLine(line) ?? parseHubbleLine(line) ?? parseLabeledLine(line)
}

/** The text has only the server, so that no search for names takes the client or an identity for the destination. */
function symptomOfFlow({ client, server, error, isAudited, senderPort }: FlowLine, line: string): Symptom {
  return {
    error,
    ...timeOfText(line),
    ...(client && ('address' in client ? { clientAddress: client.address } : { writer: client })),
    client: 'pod',
    isToApiServer: false,
    isThroughProxy: false,
    isOfReverseProxy: false,
    isFlowEvent: true,
    ...(isAudited && { isAudited }),
    ...(senderPort && { senderPort }),
    text: server,
    line,
    count: 1,
  }
}

/** A server's record of a request starts with the client's address, or has it in a field, as it does the referrer. */
const sourceField =
  /\b(?:client|remote|downstream|refer|source|src|x.forwarded.for|x.real)[\w.]{0,20}"?[:=] ?"?(?:https?:|\d+\.)[^\s",]*|\bpeer: [\d.]{7,15}(?![\d.:])|^[\d.:]{7,21}(?= [-[])|(?<=error from )[\d.]{7,15}:\d{5}/gi

/** A user who shares an error often replaces its address with `<ip>` or `x.x.x.x`, and leaves the port. */
const portAlone = /(?:(?<![\w-])port[ =]"?|^:?(?=\d+: connect)|(?:[>*\]]|\.[xX]{1,3}|tcp ):)(\d{2,5})\b(?!->)/

/** Port 53 after `on` or `->` is that of the DNS server, and not of the destination. */
const resolverField = /(?: on |\S{1,53}->)\S{1,47}:53\b/g

const lookedUp = `(?:lookup|ENOTFOUND|EAI_AGAIN|resolve(?: host)?:?|host name|HostException:|bad address|server host) ["']?`
const flawsOfName: readonly (readonly [AddressFlaw, RegExp])[] = [
  ['variable', new RegExp(String.raw`${lookedUp}[\w.-]{0,63}(?:\$[({]?[a-zA-Z]|\{\{|[A-Z]{2,}_(?:HOST|URL|ADDR))`)],
  ['no-host', new RegExp(String.raw`${lookedUp}(?:https?|tcp|undefined|null)(?![\w.:-])`)],
  ['malformed', new RegExp(String.raw`${lookedUp}[\w.-]{1,63}:\/\/|lookup [\w.:-]{1,99}(?:\/\w|:\w+: )`)],
]
const flawsOfAddress: readonly (readonly [AddressFlaw, RegExp])[] = [
  ['malformed', /too many colons|missing port in|unknown port/],
  ['no-host', /dial tcp :\d|protocol scheme ""|no host in/i],
]

/** Programs also look up and resolve other things than host names, so those words count only if a lookup failed. */
function addressFlawIn(line: string, { problem }: ConnectionError): AddressFlaw | undefined {
  const flaws = problem === 'lookup' || problem === 'other' ? [...flawsOfName, ...flawsOfAddress] : flawsOfAddress
  return flaws.find(([, pattern]) => pattern.test(line))?.[0]
}

/** These say less than an error that they wrap. */
const wrappers: ReadonlySet<string> = new Set(['timeout', 'connect', 'lookup', 'certificate', 'handshake', 'status'])

function innermostError(lines: readonly string[]): Pick<Symptom, 'error' | 'line'> {
  for (const parse of [parseConnectionError, guessError]) {
    const found = lines.flatMap((line) => {
      const error = withinReply(withInnerLookup(parse(line), line), line)
      return error === undefined ? [] : { error, line }
    })
    const exact = found.filter(({ error }) => !wrappers.has(error.id) && !isVague(error))
    const best = exact.find(({ error }) => error.host !== undefined) ?? exact[0] ?? found[0]
    if (best !== undefined) return best
  }
  return { error: unknownError, line: lines[0] ?? '' }
}

/** A reply proves the stages before it, so an error in its body is about a later hop. */
function withinReply(error: ConnectionError | undefined, line: string): ConnectionError | undefined {
  const [, head, status, body = ''] =
    /^(.{0,300}?https?:\/\/\S{1,500}[ :]{1,3}(?:[a-z]+ ){0,2}([45]\d\d) )(.*)/i.exec(line) ?? []
  if (error === undefined || error.isAccessLog || head === undefined || error.problem === 'status') return error
  const { host: _host, port: _port, scheme: _scheme, ...kind } = error
  const inner = addressIn(body)
  return inner.host === undefined ? { ...statusError(Number(status)), ...addressIn(head) } : { ...kind, ...inner }
}

/** A driver says that it cannot connect also if its lookup fails. */
function withInnerLookup(error: ConnectionError | undefined, line: string): ConnectionError | undefined {
  const isWrapper = error?.id === 'connect' || error?.id === 'timeout' || error?.id === 'unreachable'
  return isWrapper && mentionsFailedLookup(line) ? { ...error, ...errorOfPhrase('lookup') } : error
}

/** The first host, with the port that any line gives it. */
function destinationIn(lines: readonly string[]): Address {
  const [first, ...others] = lines.map(addressIn).filter(({ host }) => host !== undefined)
  return { ...others.find(({ host, port }) => host === first?.host && port !== undefined), ...first }
}

function resolverIn(text: string): string | undefined {
  return canonicalIp(/ on \[?([\da-f.:]{2,45}?)\]?:53\b/.exec(text)?.[1] ?? '')
}

const pathPattern = String.raw`(\/[^\s"'?#,;)<>\\]*)`
const requestLine = new RegExp(String.raw`\b(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)\b(?: ${pathPattern})?`)
const pathField = new RegExp(`(?:path|uri|url)"? ?[=:] ?"?${pathPattern}`, 'i')
const urlPath = new RegExp(String.raw`:\/\/([^\s/"']+)${pathPattern}`, 'g')

/** A proxy logs the client's path in the request line, and the rewritten one in the upstream's URL. */
function requestIn(text: string, { host = '' }: Address): Pick<Symptom, 'method' | 'path'> {
  const [, method, requested] = requestLine.exec(text) ?? []
  const ofUrl = [...text.matchAll(urlPath)].find(([, authority]) => authority?.toLowerCase().includes(host))
  return { method, path: (requested ?? pathField.exec(text)?.[1] ?? ofUrl?.[2])?.replace(/[:.]$/, '') }
}

/** kube-apiserver wraps the error of each connection that it makes in one of these. */
const ofApiServer =
  /failed (?:calling|to call) webhook|conversion webhook|error dialing backend|unable to upgrade connection|error upgrading connection|error trying to reach service|failing or missing response|Error from server(?! \((?:Forbidden|Unauthorized)\))|currently unable to handle the request/i
const toKubelet = /error dialing backend|unable to upgrade connection|error upgrading connection/
const ofKubelet = /(?:readiness|liveness|startup) probe|pull image|error forwarding port/i
/** Browsers and kubectl. */
const ofOutside =
  /net::ERR_|\bERR_(?:NAME|CONNECTION|CERT|TIMED|EMPTY|TOO_MANY)|\b(?:NS|SEC|SSL)_ERROR_(?!SYSCALL|SSL)|DNS_PROBE|CORS policy|Mixed Content|Failed to load resource|The connection to the server|[Uu]nable to connect to the server/

/** kubectl's wording, or a request as client-go writes it. */
const toApiServer =
  /The connection to the server|(?:[Uu]nable to connect|logged in) to the server|is forbidden: User|localhost:8080\/(?:version|api)[":]|\/(?:version|apis?)\?timeout=\d+s|\/apis?\/(?:[\w.]+\/)?v\d\w*\/namespaces\//
const throughProxy =
  /proxyconnect|ProxyError|tunnel(?:ing)?[ _](?:connection|socket|failed|through)|(?:resolve|connect to) proxy(?![\w.-]\w)|from proxy after CONNECT/i

function clientOf(text: string): Symptom['client'] {
  if (ofApiServer.test(text)) return 'api-server'
  if (ofKubelet.test(text)) return 'kubelet'
  return ofOutside.test(text) ? 'outside' : 'pod'
}
