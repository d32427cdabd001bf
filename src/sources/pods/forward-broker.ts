/** Finds the broker that the Helm chart has installed, reads its read token, and forwards a port to it. */

import { connect } from 'node:tls'
import { Failure } from '#base/failure'
import { type JsonRecord, recordOf, recordsIn } from '#base/json'
import { type ClusterClient, httpStatusOf } from '../cluster/client'
import { findBrokerServices } from '../cluster/find-brokers'
import { type ApiObject, objectKey } from '../cluster/informer'
import type { ClusterSession } from '../cluster/login'
import { requirePermissions } from '../own-pods/require-permissions'
import { findBackend, forwardToLoopback } from './forward-service'

export type ForwardedBroker = {
  /** `NAMESPACE/NAME` of its Service. */
  readonly service: string
  /** On loopback, and without TLS. If the broker has TLS, the forwarded connection verifies its certificate. */
  readonly url: string
  readonly token: string | undefined
  /** Why the last connection could not be forwarded. */
  readonly problem: () => string | undefined
  readonly close: () => void
}

const remedy = 'Ask an administrator for them, or pass the URL of the broker to --broker.'

/** Returns undefined if the cluster has no broker. */
export async function forwardBroker(
  session: ClusterSession,
  client: ClusterClient,
): Promise<ForwardedBroker | undefined> {
  const [service, ...others] = await listBrokers(client)
  if (service === undefined) return undefined
  const name = objectKey(service)
  if (others.length > 0) throw severalBrokersFailure(client, [service, ...others])
  const { namespace = '' } = service.metadata
  const purpose = `the connection to the broker ${name}`
  const ofPods = [
    { resource: 'pods', verbs: ['list'], namespace },
    { resource: 'pods/portforward', verbs: ['get', 'create'], namespace },
  ]
  await requirePermissions(client, ofPods, { purpose, remedy })
  const backend = await findBackend(client, service)
  if (backend === undefined)
    throw new Failure(
      'broker.unreachable',
      `the broker ${name} of context ${client.context} has no ready pod; find out why with kubectl -n ${namespace} get pods`,
    )
  const { token, ca } = secretsOf(backend.pod)
  const ofSecrets = [token, ca].flatMap((key) =>
    key === undefined ? [] : { resource: 'secrets', verbs: ['get'], namespace, name: key.secret },
  )
  await requirePermissions(client, ofSecrets, { purpose, remedy })
  const tls = ca && {
    ca: await readSecretKey(client, namespace, ca),
    servername: `${service.metadata.name}.${namespace}.svc`,
  }
  const readToken = token && (await readSecretKey(client, namespace, token))?.trim()
  let problem: string | undefined
  const { port, close } = await forwardToLoopback({
    session,
    backend: () => findBackend(client, service),
    secure: tls && ((socket) => connect({ ...tls, socket })),
    failed(reason) {
      problem = reason
    },
  })
  return { service: name, url: `http://127.0.0.1:${port}`, token: readToken, problem: () => problem, close }
}

/** A user who may not list all Services can still have a role in the chart's usual namespace, or in the context's. */
async function listBrokers(client: ClusterClient): Promise<readonly ApiObject[]> {
  const list = (namespace?: string): Promise<readonly ApiObject[] | undefined> =>
    findBrokerServices(client, namespace).catch((error: unknown) => {
      if (httpStatusOf(error) === 403) return undefined
      throw error
    })
  const all = await list()
  if (all !== undefined) return all
  const some = (await Promise.all([...new Set(['portolan', client.namespace])].map(list))).flatMap((one) => one ?? [])
  if (some.length > 0) return some
  const purpose = 'the search for an installed broker'
  await requirePermissions(client, [{ resource: 'services', verbs: ['list'] }], { purpose, remedy })
  return []
}

function severalBrokersFailure({ context }: ClusterClient, services: readonly ApiObject[]): Failure {
  const lines = [
    `context ${context} has several brokers. Forward a port to one, put its read token in PORTOLAN_TOKEN, and pass its URL to --broker:`,
    ...services.map(({ metadata, spec }) => {
      const port = Number(recordsIn(recordOf(spec).ports)[0]?.port)
      return `  kubectl -n ${metadata.namespace} port-forward service/${metadata.name} 8090:${port}`
    }),
  ]
  return new Failure('usage.bad-argument', lines.join('\n'))
}

type SecretKey = { readonly secret: string; readonly key: string }

/** Whoever creates a pod can mount these Secrets of its namespace, so a pod that only poses as a broker learns nothing from its token. */
function secretsOf(pod: ApiObject): Readonly<Record<'token' | 'ca', SecretKey | undefined>> {
  const { containers, volumes } = recordOf(pod.spec)
  const secretOfVolume = (name: string): JsonRecord =>
    recordOf(recordsIn(volumes).find((volume) => volume.name === name)?.secret)
  const { secretName } = secretOfVolume('tls')
  const [{ key = 'ca.crt' } = {}] = recordsIn(secretOfVolume('broker-ca').items)
  return {
    token: recordsIn(containers).flatMap((container) => tokenOf(container) ?? [])[0],
    ca: typeof secretName === 'string' ? { secret: secretName, key: String(key) } : undefined,
  }
}

/** A chart that was rendered without a cluster, as by Argo CD, has the broker create its tokens in the Secret of `--token-secret`. */
function tokenOf({ env, args }: JsonRecord): SecretKey | undefined {
  const variable = recordsIn(env).find(({ name }) => name === 'BROKER_TOKEN_READ')
  const { name, key } = recordOf(recordOf(variable?.valueFrom).secretKeyRef)
  if (typeof name === 'string') return { secret: name, key: String(key) }
  const [created] = [args].flat().flatMap((word) => /^--token-secret=[^/]+\/(.+)$/.exec(String(word))?.[1] ?? [])
  return created === undefined ? undefined : { secret: created, key: 'read' }
}

async function readSecretKey(
  client: ClusterClient,
  namespace: string,
  { secret, key }: SecretKey,
): Promise<string | undefined> {
  const object = await client.get(`/api/v1/namespaces/${namespace}/secrets/${encodeURIComponent(secret)}`)
  const value = recordOf(object?.data)[key]
  return typeof value === 'string' ? Buffer.from(value, 'base64').toString() : undefined
}
