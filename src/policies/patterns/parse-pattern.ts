/** Parses the text of a pattern. An error has the position of the mistake, and an example. */

import { didYouMean } from '#base/closest-name'
import { isGlob } from '#base/glob'
import { type PortRange, parsePort } from '#base/port-range'
import { parsePrefix, parsePrefixOrIp, printPrefix } from '#base/prefix'
import { escapeControlCharacters } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import { stableLabels } from '#flows/stable-labels'
import { kindOfAlias } from '#objects/model/kind-aliases'
import type { LabeledPods } from '#policies/record/pod-groups'
import { anyValue } from '#policies/record/required-labels'
import { areValidLabels, isValidNamespace } from '#policies/record/select-pods'
import { isPods, type Pattern, type PatternEnd, type PatternPorts, type PodsEnd } from './pattern'
import { joinRanges, portProtocols } from './port-sets'
import { anyArrow, hasArrow, isClusterName } from './typed-text'

/** A part of the text, with the index at which it starts. */
type Token = { readonly text: string; readonly at: number }

class Mistake extends Error {
  readonly at: number
  readonly example: string

  constructor({ at }: Pick<Token, 'at'>, problem: string, example = 'shop/web -> payments/gateway:8080') {
    super(problem)
    this.at = at
    this.example = example
  }
}

const [maxLength, maxShown] = [2000, 200]

/** Whether an argument is meant as a pattern. No id has any of these characters. */
export function looksLikePattern(text: string): boolean {
  return /[>→/*:\s]|-$/.test(text) || hasArrow(text)
}

/** Parses a pattern, and throws a `QueryError` for a mistake. `source` is the flag or the line that has the text. */
export function parsePattern(text: string, source: string): Pattern {
  return parseOrExplain(text, source, parseWhole)
}

/** Parses one end that names pods, such as `shop/db`. It is undefined for any other text, which can be a whole pattern. */
export function parsePodsEnd(text: string, source: string): PodsEnd | undefined {
  if (!/^[a-z*][^\s:]*\/[^\s:]+$/i.test(text) || hasArrow(text) || text.length > maxLength) return undefined
  return parseOrExplain(text, source, (whole) => parsePods({ text: whole, at: 0 }), 'shop/db')
}

/** Parses one end of a pattern. */
export function parsePatternEnd(text: string, role: 'client' | 'server', source: string): PatternEnd {
  return parseOrExplain(text, source, (whole) => parseEnd({ text: whole, at: 0 }, role))
}

/** Parses the text after the colon of a pattern. */
export function parsePatternPorts(text: string, source: string): PatternPorts {
  return parseOrExplain(text, source, (whole) => parsePorts({ text: whole, at: 0 }))
}

/** Parses the pods of a group, which are one end of a pattern. */
export function parseLabeledPods(text: string, source: string): LabeledPods {
  const parse = (whole: string): LabeledPods => {
    const token = slice({ text: whole, at: 0 }, 0)
    const isOneEnd = token.text.includes('/') && !hasArrow(whole) && whole.length <= maxLength
    const end = isOneEnd ? parsePods(token) : undefined
    if (end?.kind !== 'labels')
      throw new Mistake(token, 'expected NAMESPACE/KEY=VALUE, or NAMESPACE/* for all of its pods')
    const { namespace, labels } = end
    if (isGlob(namespace) && (namespace !== '*' || Object.keys(labels).length === 0))
      throw new Mistake(token, 'a group is in one namespace, or has a label in any, as in */KEY=VALUE')
    const passing = Object.keys(labels).find((key) => !(key in stableLabels(labels)))
    if (passing !== undefined)
      throw new Mistake(token, `${passing} changes with each pod or revision, so choose another label`)
    return { namespace, labels }
  }
  return parseOrExplain(text, source, parse, 'search/cluster=main')
}

function parseOrExplain<Parsed>(
  text: string,
  source: string,
  parse: (text: string) => Parsed,
  example?: string,
): Parsed {
  try {
    return parse(text)
  } catch (error) {
    if (!(error instanceof Mistake)) throw error
    const shown = escapeControlCharacters(text.length > maxShown ? `${text.slice(0, maxShown)}…` : text)
    const problem = escapeControlCharacters(error.message)
    throw badRequest(
      `${source} '${shown}', column ${error.at + 1}: ${problem}; for example '${example ?? error.example}'`,
    )
  }
}

function parseWhole(text: string): Pattern {
  if (text.length > maxLength) throw new Mistake({ at: maxLength }, `a pattern has at most ${maxLength} characters`)
  const [arrow, second] = text.matchAll(anyArrow)
  if (arrow === undefined)
    throw new Mistake({ at: text.trimEnd().length }, 'expected CLIENT -> SERVER, in quotes that keep > from the shell')
  if (second !== undefined) throw new Mistake({ at: second.index }, 'a pattern has one arrow')
  const whole = { text, at: 0 }
  const [clientText, clientPorts] = splitPorts(slice(whole, 0, arrow.index))
  const [serverText, ports] = splitPorts(slice(whole, arrow.index + arrow[0].length))
  if (clientPorts !== undefined) throw new Mistake(clientPorts, 'only the server has ports')
  const [client, server] = [parseEnd(clientText, 'client'), parseEnd(serverText, 'server')]
  if (client.kind === 'name')
    throw new Mistake(clientText, 'policies know an outside client only by its address', '10.20.0.0/22 -> shop/web:443')
  if (!isPods(client) && !isPods(server))
    throw new Mistake(clientText, 'policies apply to pods, so one end must name pods', 'shop/* -> internet:443')
  return { client, server, ports: ports && parsePorts(ports) }
}

/** Returns a part of the token, without the spaces around it. */
function slice({ text, at }: Token, from: number, to = text.length): Token {
  const part = text.slice(from, to)
  return { text: part.trim(), at: at + from + part.length - part.trimStart().length }
}

function split(token: Token, separator: string): readonly Token[] {
  let from = 0
  return token.text.split(separator).map((part) => {
    const found = slice(token, from, from + part.length)
    from += part.length + separator.length
    return found
  })
}

function splitPorts(token: Token): readonly [end: Token, ports?: Token] {
  const { text } = token
  if (text.includes('://'))
    throw new Mistake(token, 'write a host and a port in place of the URL', 'shop/web -> api.example.org:443')
  const colon = text.indexOf(':', text.startsWith('[') ? text.indexOf(']') : 0)
  if (colon < 0) return [token]
  if (text.includes(':', colon + 1) && /^[0-9a-f]*:/i.test(text))
    throw new Mistake(token, 'an IPv6 address needs brackets', 'shop/web -> [2001:db8::/48]:443')
  return [slice(token, 0, colon), slice(token, colon + 1)]
}

const keywords = ['internet', 'nodes', 'api-server'] as const

function parseEnd(token: Token, role: 'client' | 'server'): PatternEnd {
  const { text, at } = token
  if (text === '') throw new Mistake(token, `the ${role} is missing`)
  const space = text.search(/\s/)
  if (space >= 0) throw new Mistake({ at: at + space }, `the ${role} is one word, without spaces`)
  if (text === '*') return { kind: 'labels', namespace: '*', labels: {} }
  const keyword = keywords.find((one) => one === text)
  if (keyword !== undefined) return { kind: keyword }
  if (/^\[|^\d+\.[\d.]*(?:\/|$)/.test(text)) return parseRange(token)
  if (text.includes('/')) return parsePods(token)
  if (text.includes('.')) return parseName(token)
  const hint = didYouMean(text, keywords) ?? `; for a namespace write ${text}/*, and for a workload NAMESPACE/${text}`
  throw new Mistake(token, `${text} names no pods${hint.replace(/\?$/, '')}`, 'dev/* -> payments/db:5432')
}

function parseRange(token: Token): PatternEnd {
  const text = token.text.replace(/^\[(.*)\]$/, '$1')
  const example = 'shop/web -> 10.20.0.0/22:5432'
  const prefix = parsePrefixOrIp(text)
  if (prefix === undefined) throw new Mistake(token, `${token.text} is not an address or a CIDR`, example)
  if (parsePrefix(text)?.hasHostBits)
    throw new Mistake(token, `${text} has host bits, and its range is ${printPrefix(prefix)}`, example)
  return { kind: 'range', prefix }
}

function parseName(token: Token): PatternEnd {
  const name = token.text.toLowerCase().replace(/\.$/, '')
  const labels = split({ ...token, text: name }, '.')
  const bad = labels.find(({ text }, at) => !/^\w(?:[-\w]{0,61}\w)?$/.test(text) && !(text === '*' && at === 0))
  if (bad !== undefined)
    throw new Mistake(bad, 'expected a DNS name, of which only the first label can be *', 'shop/* -> *.example.org:443')
  if (labels.length < 2) throw new Mistake(token, 'a DNS name needs its domain', 'shop/web -> api.example.org:443')
  if (isClusterName(name))
    throw new Mistake(token, 'policies select pods and not Services, so write NAMESPACE/WORKLOAD')
  return { kind: 'name', name }
}

function parsePods(token: Token): PodsEnd {
  const slash = token.text.indexOf('/')
  const [first, rest] = [slice(token, 0, slash), slice(token, slash + 1)]
  const namespace = first.text.replaceAll(/\*+/g, '*')
  if (!isValidNamespace(namespace.replaceAll('*', 'x')))
    throw new Mistake(
      first,
      'expected the name of a namespace, in which * stands for any characters',
      '*-dev/* -> db/*',
    )
  if (rest.text === '*') return { kind: 'labels', namespace, labels: {} }
  if (rest.text.includes('=')) return { kind: 'labels', namespace, labels: parseLabels(rest) }
  const parts = split(rest, '/')
  const bad = parts.find(({ text }, at) => at > 1 || !/^[a-z0-9](?:[-\w.]*[a-z0-9])?$/i.test(text))
  if (bad?.text.includes('*'))
    throw new Mistake(
      bad,
      'policies select pods by label, so name a group by its label',
      'lab/role=notebook -> db/*:5432',
    )
  if (bad !== undefined)
    throw new Mistake(
      bad,
      'expected NAME, KIND/NAME, KEY=VALUE or * after the namespace',
      'shop/cronjob/backup -> db/*:5432',
    )
  const [name = '', kind] = parts.map(({ text }) => text).reverse()
  const workloadKind = kind && (kindOfAlias(kind.toLowerCase()) ?? kind).toLowerCase()
  return { kind: 'workload', namespace, ...(workloadKind && { workloadKind }), name }
}

function parseLabels(token: Token): Record<string, string> {
  const labels = new Map<string, string>()
  for (const label of split(token, ',')) {
    const [key = '', value, ...more] = label.text.split('=')
    const isValid = value !== undefined && areValidLabels({ [key]: value === anyValue ? '' : value })
    if (!isValid || more.length > 0 || labels.has(key))
      throw new Mistake(
        label,
        'expected a label as KEY=VALUE or KEY=*, each key once',
        'lab/app=hub,role=notebook -> db/*:5432',
      )
    labels.set(key, value)
  }
  return Object.fromEntries(labels)
}

function parsePorts(token: Token): PatternPorts {
  const [list = token, name, extra] = split(token, '/')
  const protocol = portProtocols.find((one) => one === name?.text.toUpperCase())
  if (name !== undefined && (protocol === undefined || extra !== undefined))
    throw new Mistake(name, 'expected TCP, UDP or SCTP, once and after all ports', 'shop/* -> ops/statsd:8125,9125/UDP')
  if (list.text === '*') return { ranges: 'any', protocol }
  const parts = split(list, ',')
  const repeated = parts.find(({ text }, at) => parts.findIndex((other) => other.text === text) < at)
  if (repeated !== undefined && protocol !== undefined)
    throw new Mistake(
      repeated,
      `${protocol} applies to every port, so write ${repeated.text} and ${repeated.text}/${protocol} in two lines`,
      `shop/web -> shop/dns:${repeated.text}/${protocol}`,
    )
  return { ranges: joinRanges(parts.map(parsePortOrRange)), protocol: protocol ?? 'TCP' }
}

function parsePortOrRange(token: Token): PortRange {
  const parts = token.text.split('-').map((part) => parsePort(part) ?? 0)
  const [from = 0, to = from] = parts
  if (parts.length > 2 || from === 0 || to < from)
    throw new Mistake(token, 'expected a port from 1 to 65535, a rising range, or *', 'shop/web -> db/*:80,8000-8099')
  return { from, to }
}
