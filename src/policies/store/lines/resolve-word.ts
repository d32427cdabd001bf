/** Looks up what a word stands for, in the other lines of its file. */

import { printIp } from '#base/ip'
import { printPrefix } from '#base/prefix'
import { privateRanges } from '#base/special-ranges'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { AccessEnd } from '#policies/access/access'
import {
  entityEnd,
  everyAddressExcept,
  namespaceOfEnd,
  nodeEntities,
  podsIn,
  publicClientEnds,
} from '#policies/access/access'
import type { AccessLine, LineSide } from '#policies/access/access-line'
import { isNote } from '#policies/access/access-line'
import { isOneAddress } from '#policies/access/index-access'
import type { PatternEnd } from '#policies/patterns/pattern'
import { anyClient, internetTitle, publicClients, theApiServer, theNodes } from '#policies/store/end-titles'
import { fitPublicBlocks } from '#policies/store/platform'
import type { EndWord } from './end-word'
import type { NamespaceLine } from './namespace-line'
import { deniesByDefault } from './namespace-line'
import type { PlatformLine } from './platform-line'
import type { Row } from './row'
import type { WorkloadLine, WorkloadTable } from './workload-line'
import { keyOfWorkload, workloadsAt } from './workload-line'

/** The lines of a file on which its connections depend. */
export type LineContext = {
  readonly platform: PlatformLine
  readonly namespaces: ReadonlyMap<string, NamespaceLine>
  readonly workloads: WorkloadTable
}

export type ResolvedEnd = {
  readonly ends: readonly AccessEnd[]
  /** As the review names it, and as the key from which it makes an id. */
  readonly title: string
  readonly key: string
  readonly workload?: WorkloadLine | undefined
}

/** The list is empty if the file does not say what the word stands for. Two workloads can share a name. */
export function resolveWord(
  context: LineContext,
  word: EndWord,
  side: LineSide,
  verb: Row['verb'],
): readonly ResolvedEnd[] {
  const { pattern, end } = word
  if (end !== undefined) {
    const title = titleOfEnd(end, word, side)
    return [{ ends: [end], title, key: end.kind === 'name' ? `name ${title}` : title }]
  }
  if (pattern?.kind === 'workload')
    return workloadsAt(context.workloads, pattern).map((workload) => ({
      ends: workload.selectors,
      title: `${workload.namespace}/${workload.name}`,
      key: keyOfWorkload(workload),
      workload,
    }))
  const { title, ends = [] } = resolveKeyword(context.platform, pattern?.kind, side, verb) ?? { title: '' }
  return ends.length === 0 ? [] : [{ ends, title, key: title }]
}

function titleOfEnd(end: AccessEnd, { text }: EndWord, side: LineSide): string {
  if (end.kind === 'range' && end.except.length === 0)
    return isOneAddress(end) ? printIp(end.cidr.ip) : printPrefix(end.cidr)
  if (end.kind === 'everyone' && side === 'client') return anyClient
  return end.kind === 'name' ? end.name : text
}

function resolveKeyword(
  platform: PlatformLine,
  keyword: PatternEnd['kind'] | undefined,
  side: LineSide,
  verb: Row['verb'],
): { readonly title: string; readonly ends: readonly AccessEnd[] | undefined } | undefined {
  const { hasCiliumPolicies, nodes, apiServers, kind } = platform
  if (keyword === 'nodes') return { title: theNodes, ends: hasCiliumPolicies ? nodeEntities : nodes }
  if (keyword === 'api-server')
    return { title: theApiServer, ends: hasCiliumPolicies ? [entityEnd('kube-apiserver')] : apiServers }
  if (keyword !== 'internet') return undefined
  if (side === 'server') return { title: internetTitle, ends: [{ kind: 'internet' }] }
  if (verb === 'deny') return { title: publicClients, ends: publicClientEnds }
  // Cilium knows a client that another node has forwarded only as the world.
  const ends =
    kind === 'ciliumnetworkpolicy' ? [entityEnd('world')] : fitPublicBlocks(everyAddressExcept(privateRanges), platform)
  return { title: publicClients, ends }
}

/** Returns the part of some pods that each namespace of the file has, if the line has a rule there. */
export function subjectsOfLine(
  { namespaces }: LineContext,
  ends: readonly AccessEnd[],
  direction: Direction,
  only: string | undefined,
): readonly AccessEnd[] {
  if (only !== undefined && only !== direction && only !== 'both') return []
  const hasRule = (line: NamespaceLine | undefined): boolean =>
    line !== undefined && (only !== undefined || deniesByDefault(line, direction))
  return ends.flatMap((end) => {
    if (end.kind !== 'pods') return []
    const namespace = namespaceOfEnd(end)
    if (namespace !== undefined) return hasRule(namespaces.get(namespace)) ? end : []
    return selectsAll(end.namespaces)
      ? [...namespaces.values()].filter(hasRule).map(({ name }) => podsIn(name, end.pods))
      : []
  })
}

/** Returns the queries that Cilium's DNS proxy must see before a rule for a name admits anything. */
export function lookupLinesOf({ platform }: LineContext, line: AccessLine, names = '*'): readonly AccessLine[] {
  const { hasCiliumPolicies, dns } = platform
  if (
    !hasCiliumPolicies ||
    dns === undefined ||
    names === 'none' ||
    isNote(line) ||
    !line.servers.some(({ kind }) => kind === 'name')
  )
    return []
  const [workloads, memberOf] = [{ client: line.workloads?.client }, { client: line.memberOf?.client }]
  return [{ ...line, ...dns, direction: 'egress', lookups: names.split(','), workloads, memberOf }]
}
