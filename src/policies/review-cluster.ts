/** `policy review -A`: reviews every namespace in one pass over the flows, and takes a decision to both ends. */

import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import type { Context } from '#diagnosis/context/context'
import { badRequest } from '#diagnosis/context/query-error'
import { isCaptureGap, unverifiedNamespace } from '#flows/capture-gaps'
import { type Directory, indexDirectory, joinDirectories } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { createEndpointPool, peerEndpointOf } from '#flows/intern-endpoints'
import type { ObservedFlow } from '#flows/observed-flow'
import { type Denial, decisionsFile, parseDecisions } from '#policies/decisions/decisions'
import type { PolicyFiles } from '#policies/files/policy-files'
import type { ReviewItem } from '#policies/items/describe-item'
import { choiceVerbs } from '#policies/items/item'
import type { Choices } from '#policies/plans/choose-items'
import type { FlowQuery } from '#policies/record/flow-query'
import { queryReview, type ReviewReport, type ReviewRequest } from './review-namespace'

type Input = Pick<ReviewRequest, 'files' | 'rendering' | 'directory'>

/** `inputOf` returns the files of a namespace with every `edit` so far. */
export type ClusterRequest = Omit<ReviewRequest, keyof Input | 'namespace'> & {
  readonly inputOf: (namespace: string) => Input
  readonly edit: (namespace: string, changed: PolicyFiles) => void
}

export function queryClusterReview(
  context: Context,
  request: ClusterRequest,
  given: Directory,
): FlowQuery<readonly ReviewReport[]> {
  const { inputOf, edit, allow: _allow, deny: _deny, remove: _remove, ...common } = request
  const directory = indexDirectory(joinDirectories(directoryOfCluster(context.cluster), given))
  const ends = createEndpointPool(directory)
  const queries = new Map<string, ReturnType<typeof queryReview>>()
  const homeless: ObservedFlow[] = []
  const queryOf = (namespace: string): ReturnType<typeof queryReview> => {
    return getOrAdd(queries, namespace, () =>
      queryReview(context, { ...common, ...inputOf(namespace), namespace }, given),
    )
  }
  return {
    add(flows) {
      const batches = new Map<string, ObservedFlow[]>()
      for (const flow of flows) {
        const { identity } = peerEndpointOf(ends, flow)
        const own = flow.pod.namespace === unverifiedNamespace ? flow.pod.name.split('.')[0] : flow.pod.namespace
        if (!own) homeless.push(flow)
        else
          for (const namespace of new Set([
            own,
            'namespace' in identity && identity.namespace,
            flow.detail?.backend?.namespace,
          ]))
            if (namespace) batches.get(namespace)?.push(flow) ?? batches.set(namespace, [flow])
      }
      for (const [namespace, batch] of batches) queryOf(namespace).add(batch)
    },
    finish(findings) {
      for (const { namespace } of [...directory.workloads, ...directory.pods]) queryOf(namespace)
      for (const query of queries.values()) query.add(homeless)
      const names = [...queries]
        .flatMap(([name, query]) => (query.hasWorkloads(findings.filter(isAbout(name))) ? name : []))
        .sort()
      const decisionsOf = (name: string): string => inputOf(name).files.get(decisionsFile) ?? ''
      /** The file that a decision is about to edit can lose a denial. */
      const readDenials = (edited?: string): readonly Denial[] => {
        const texts = new Set(names.map(decisionsOf))
        if (edited !== undefined) texts.delete(decisionsOf(edited))
        return [...texts].flatMap((text) => parseDecisions(text, '', decisionsFile).denials)
      }
      const reviewAll = (): readonly ReviewReport[] => {
        const otherDenials = readDenials()
        return names.map((name) =>
          queryOf(name).finish(findings.filter(isAbout(name)), { files: inputOf(name).files, otherDenials }),
        )
      }
      const before = reviewAll()
      if (!choiceVerbs.some((verb) => request[verb]?.length)) return before
      const changes = new Map<string, PolicyFiles>()
      for (const [name, choices] of routeChoices(before, request)) {
        const { changed } = queryOf(name).finish(findings.filter(isAbout(name)), {
          ...choices,
          files: inputOf(name).files,
          otherDenials: readDenials(name),
        })
        edit(name, changed)
        changes.set(name, changed)
      }
      return reviewAll().map((report) => ({ ...report, changed: changes.get(report.result.namespace) ?? new Map() }))
    },
  }
}

const isAbout = (namespace: string) => (finding: Finding) =>
  !isCaptureGap(finding) || (finding.object?.namespace ?? namespace) === namespace

type Connection = ReviewItem['connections'][number]

const keyOf = ({ source, destination, port, protocol }: Connection): string =>
  `${source} ${destination} ${port}/${protocol}`

/** The choices of each started namespace. An id belongs to one of them, and the other end has its own for the same connection. */
function routeChoices(reports: readonly ReviewReport[], choices: Choices): ReadonlyMap<string, Choices> {
  const items = reports.flatMap(({ isStarted, result }) =>
    isStarted ? result.items.map((item) => ({ ...item, namespace: result.namespace })) : [],
  )
  const routed = new Map<string, Choices>()
  const add = (namespace: string, verb: (typeof choiceVerbs)[number], id: string): void => {
    routed.set(namespace, { ...routed.get(namespace), [verb]: [...(routed.get(namespace)?.[verb] ?? []), id] })
  }
  for (const [verb, id] of choiceVerbs.flatMap((verb) => (choices[verb] ?? []).map((id) => [verb, id] as const))) {
    if (verb === 'allow' && (id === 'all' || id === 'usual')) {
      for (const { isStarted, result } of reports) if (isStarted) add(result.namespace, verb, id)
      continue
    }
    const item =
      items.find((one) => one.id === id) ?? items.find(({ connections }) => connections.some((one) => one.id === id))
    if (item === undefined)
      throw badRequest(
        `--${verb} ${id}: no started namespace has this item; use -n to start a namespace, or to undo a decision`,
      )
    const keys = new Set(
      item.connections.filter((one) => item.kind === 'denied' && (item.id === id || one.id === id)).map(keyOf),
    )
    const others = items
      .filter(
        ({ kind, namespace, decisions }) =>
          kind === 'denied' && namespace !== item.namespace && decisions.includes(verb),
      )
      .flatMap(({ namespace, connections }) =>
        connections.flatMap((one) => (keys.has(keyOf(one)) ? { namespace, id: one.id } : [])),
      )
    if (item.decisions.includes(verb) || others.length === 0) add(item.namespace, verb, id)
    for (const other of others) add(other.namespace, verb, other.id)
  }
  return routed
}
