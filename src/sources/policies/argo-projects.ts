/**
 * What the AppProjects of a repository forbid. A project that is not in the repository forbids nothing.
 * Mirrors pkg/apis/application/v1alpha1/app_project_types.go of Argo CD 3.
 */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isClusterWide } from '#policies/files/policy-manifest'
import { matchesGlob } from '../repository/glob'
import { listAt, textAt, valueAtPath } from '../repository/targets'
import type { Piece } from './trace-policies'

/** `field` is in the project's `spec`. */
export type ProjectLimit = { readonly project: string; readonly field: string }

type Kind = Pick<RawObject, 'apiVersion' | 'kind'>
export type ApplicationRequest = {
  readonly policy: Kind
  readonly repository?: string | undefined
  readonly namespace?: string
}

/** Returns the field with which a project forbids the request. Of several projects with that name, each must forbid it. */
export function findProjectLimit(
  pieces: readonly Piece[],
  project: unknown,
  request: ApplicationRequest,
): ProjectLimit | undefined {
  const fields = (projectsIn(pieces).get(project) ?? []).map(({ value }) => forbiddingField(value.spec, request))
  const [field] = fields
  return field === undefined || fields.includes(undefined) ? undefined : { project: String(project), field }
}

const projectsIn = memoize((pieces: readonly Piece[]) =>
  groupBy(
    pieces.flatMap(({ objects }) => objects.filter(({ kind }) => kind === 'AppProject')),
    ({ value }) => valueAtPath(value, 'metadata', 'name'),
  ),
)

function forbiddingField(spec: unknown, { policy, repository, namespace }: ApplicationRequest): string | undefined {
  const repositories = listAt(spec, 'sourceRepos').map((url) => normalizeUrl(String(url)))
  if (repository !== undefined && !isPermitted(repositories, normalizeUrl(repository))) return 'sourceRepos'
  const namespaces = listAt(spec, 'destinations').map((destination) => textAt(destination, 'namespace') ?? '')
  if (namespace !== undefined && !isPermitted(namespaces, namespace)) return 'destinations'
  const group = policy.apiVersion.split('/').at(-2) ?? ''
  const lists = (field: string): boolean =>
    listAt(spec, field).some(
      (entry) => matches(textAt(entry, 'group') ?? '', group) && matches(textAt(entry, 'kind') ?? '', policy.kind),
    )
  const scope = isClusterWide(policy) ? 'cluster' : 'namespace'
  const [allowed, forbidden] = [`${scope}ResourceWhitelist`, `${scope}ResourceBlacklist`]
  if (lists(forbidden)) return forbidden
  const allowsAll = scope === 'namespace' && listAt(spec, allowed).length === 0
  return allowsAll || lists(allowed) ? undefined : allowed
}

/** A pattern that starts with `!` forbids what it matches, and permits the rest. */
function isPermitted(patterns: readonly string[], name: string): boolean {
  const isDenial = (pattern: string): boolean => pattern.startsWith('!')
  return (
    patterns.some((pattern) => isDenial(pattern) || matches(pattern, name)) &&
    !patterns.some((pattern) => isDenial(pattern) && matches(pattern.slice(1), name))
  )
}

const matches = (pattern: string, name: string): boolean =>
  pattern === '*' || pattern === name || matchesGlob(pattern, name)

const normalizeUrl = (url: string): string =>
  url
    .trim()
    .toLowerCase()
    .replace(/\.git$/, '')
