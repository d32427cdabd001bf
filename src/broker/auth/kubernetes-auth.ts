/** Identifies Kubernetes tokens with TokenReview, and finds their permissions with SubjectAccessReview. */
import { createHash } from 'node:crypto'
import { LRUCache } from 'lru-cache'
import { Failure } from '#base/failure'
import { explainBadName } from '#objects/manifests/kinds/names'
import type { ClusterClient } from '#sources/cluster/client'
import type { Clock } from '../clock'
import type { Caller, IdentifyCaller } from './caller'
import { scopesByTokenFlag } from './tokens'

type User = {
  readonly username?: string
  readonly uid?: string
  readonly groups?: readonly string[]
  readonly extra?: Readonly<Record<string, readonly string[]>>
}
type ListNamespaces = () => Promise<readonly string[]>

const audience = 'portolan'
const cacheMs = 60_000
/** Bounds the load that unauthenticated requests can put on the API server. */
const maxPendingReviews = 100
const namespacesAtOnce = 16

export function createKubernetesAuth(
  client: ClusterClient,
  listNamespaces: ListNamespaces,
  clock: Clock,
): IdentifyCaller {
  const known = new LRUCache<string, Caller>({ max: 20_000, ttl: cacheMs, perf: { now: () => clock.now() / 1000 } })
  // Invalid tokens have their own cache, so that they cannot evict valid ones.
  const invalid = new LRUCache<string, true>({ max: 20_000, ttl: cacheMs, perf: { now: () => clock.now() / 1000 } })
  const pending = new Map<string, Promise<Caller | undefined>>()
  const byUser = new LRUCache<string, Caller>({ max: 20_000, ttl: cacheMs, perf: { now: () => clock.now() / 1000 } })
  const review = async (key: string, token: string): Promise<Caller | undefined> => {
    try {
      const user = (await authenticate(client, token, [audience])) ?? (await authenticate(client, token, []))
      if (user === undefined) {
        invalid.set(key, true)
        return undefined
      }
      const identity = identityOf(user)
      const caller = byUser.get(identity) ?? (await authorize(client, user, listNamespaces))
      if (!byUser.has(identity)) byUser.set(identity, caller)
      known.set(key, caller, { ttl: Math.max(1, Math.floor(byUser.getRemainingTTL(identity))) })
      return caller
    } catch (error) {
      // The caller is not signed in, so only the log gets the API server's address and its answer.
      if (error instanceof Failure)
        throw new Failure(error.code, 'the Kubernetes API could not review the token; see the broker’s log', error)
      throw error
    } finally {
      pending.delete(key)
    }
  }
  return async (token) => {
    const key = createHash('sha256').update(token).digest('base64')
    const found = known.get(key) ?? pending.get(key)
    if (found !== undefined || invalid.has(key)) return found
    if (pending.size >= maxPendingReviews)
      throw new Failure('cluster.unreachable', 'too many token reviews are in progress')
    pending.set(key, review(key, token))
    return pending.get(key)
  }
}

/** Leaves out the ID of the token, so that a user cannot multiply the access reviews by requesting more tokens. */
function identityOf({ extra, ...user }: User): string {
  return JSON.stringify([user, { ...extra, 'authentication.kubernetes.io/credential-id': undefined }])
}

/** Reviews a token. An empty `audiences` means the API server's own audience, which user tokens usually have. */
async function authenticate(
  client: ClusterClient,
  token: string,
  audiences: readonly string[],
): Promise<User | undefined> {
  const { status } = await client.create('/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token, audiences } })
  const { authenticated, user } = (status ?? {}) as { readonly authenticated?: boolean; readonly user?: User }
  return authenticated === true ? user : undefined
}

async function authorize(
  client: ClusterClient,
  { username, ...user }: User,
  listNamespaces: ListNamespaces,
): Promise<Caller> {
  const may = async (resourceAttributes: object): Promise<boolean> => {
    const { status } = await client.create('/apis/authorization.k8s.io/v1/subjectaccessreviews', {
      spec: { ...user, user: username, resourceAttributes },
    })
    return (status as { readonly allowed?: boolean } | undefined)?.allowed === true
  }
  const mayUseBroker = (verb: string): Promise<boolean> => may({ group: 'portolan.dev', resource: 'brokers', verb })
  const mayListPods = (namespace: string): Promise<boolean> => may({ resource: 'pods', verb: 'list', namespace })
  for (const scope of ['admin', 'ingest'] as const)
    if (await mayUseBroker(scope)) return { scopes: scopesByTokenFlag[scope] }
  // An agent may list all pods, but must not read the flows of other nodes.
  if (await mayUseBroker('report')) {
    if (await mayUseBroker('report-all-nodes')) return { scopes: [], node: null, reportsAllNodes: true }
    const node = user.extra?.['authentication.kubernetes.io/node-name']?.[0]
    return { scopes: [], node: node ?? null }
  }
  if (await mayListPods('')) return { scopes: ['read'] }
  const namespaces: string[] = []
  const waiting = (await listNamespaces()).filter((name) => !explainBadName('Namespace', name))
  while (waiting.length > 0) {
    const batch = waiting.splice(0, namespacesAtOnce)
    const allowed = await Promise.all(batch.map(mayListPods))
    namespaces.push(...batch.filter((_, index) => allowed[index]))
  }
  return { scopes: namespaces.length > 0 ? ['read'] : [], namespaces }
}
