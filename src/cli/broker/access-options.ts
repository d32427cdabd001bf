/** The broker's options for TLS, proxies, and the tokens that come from Kubernetes. */

import { type Command, InvalidArgumentError } from 'commander'
import { badArgument, Failure } from '#base/failure'
import { parseIp } from '#base/ip'
import { parsePrefix } from '#base/prefix'
import { type Certificate, readCertificate } from '#broker/auth/certificate'
import type { SecretName } from '#broker/auth/token-secret'
import type { ConfiguredToken } from '#broker/auth/tokens'
import type { ClusterClient } from '#sources/cluster/client'
import type { ObjectFlags } from '../input/read-inputs-objects'
import type { Io } from '../io'

export type AccessFlags = ObjectFlags & {
  readonly tlsCertFile?: string
  readonly tlsKeyFile?: string
  readonly trustProxy?: readonly string[]
  readonly kubernetesAuth?: true
  readonly tokenSecret?: SecretName
}

export function addAccessOptions(command: Command): Command {
  return command
    .option('--tls-cert-file <file>', 'Serve HTTPS with this PEM certificate, reloaded when it changes')
    .option('--tls-key-file <file>', 'PEM private key of the certificate')
    .option('--trust-proxy <cidr>', 'Use X-Forwarded-For from this IP or CIDR for rate limits (repeatable)', addProxy)
    .option('--kubernetes-auth', 'Accept Kubernetes tokens and authorize them with RBAC')
    .option(
      '--token-secret <ns/name>',
      'Take the tokens from this Secret, and create those that it lacks',
      asSecretName,
    )
}

function asSecretName(text: string): SecretName {
  const [, namespace, name] = /^([a-z\d][a-z\d-]*)\/([a-z\d][a-z\d.-]*)$/.exec(text) ?? []
  if (namespace !== undefined && name !== undefined) return { namespace, name }
  throw new InvalidArgumentError('Write NAMESPACE/NAME, such as portolan/portolan-tokens.')
}

function addProxy(text: string, before: readonly string[] = []): readonly string[] {
  if ((parseIp(text) ?? parsePrefix(text)) !== undefined && !/\/0+$/.test(text)) return [...before, text]
  throw new InvalidArgumentError("Specify the proxy's IP, or a CIDR narrower than /0.")
}

export function certificateOf({ tlsCertFile, tlsKeyFile }: AccessFlags): Certificate | undefined {
  if (tlsCertFile !== undefined && tlsKeyFile !== undefined) return readCertificate(tlsCertFile, tlsKeyFile)
  if (tlsCertFile === undefined && tlsKeyFile === undefined) return undefined
  throw badArgument('--tls-cert-file and --tls-key-file must be used together')
}

export async function readTokenSecret(io: Io, flags: AccessFlags): Promise<readonly ConfiguredToken[]> {
  if (flags.tokenSecret === undefined) return []
  const { tokensOfSecret } = await import('#broker/auth/token-secret')
  const client = await connectClusterFor(io, flags, '--token-secret')
  return tokensOfSecret(client, flags.tokenSecret).finally(client.close)
}

export async function connectClusterFor(io: Io, flags: AccessFlags, option: string): Promise<ClusterClient> {
  const { connectCluster } = await import('#sources/cluster/client')
  const client = await connectCluster({ ...flags, environment: process.env, say: (message) => io.err(`${message}\n`) })
  if (client !== undefined) return client
  throw new Failure(
    'cluster.bad-config',
    `${option} found no cluster; set KUBECONFIG, or run in a pod with a service account`,
  )
}
