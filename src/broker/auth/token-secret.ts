/** Takes the broker's tokens from a Kubernetes Secret, and creates those that it lacks. */

import { Failure } from '#base/failure'
import { recordOf } from '#base/json'
import { type ClusterClient, httpStatusOf } from '#sources/cluster/client'
import { type ConfiguredToken, createToken, scopesByTokenFlag, tokenScopes } from './tokens'

export type SecretName = { readonly namespace: string; readonly name: string }

export async function tokensOfSecret(client: ClusterClient, secret: SecretName): Promise<readonly ConfiguredToken[]> {
  const data = await fillSecret(client, secret).catch((error: unknown) => {
    if (httpStatusOf(error) !== 409) throw error
    // Another replica has written its tokens first.
    return fillSecret(client, secret)
  })
  return tokenScopes.map((key) => ({
    source: `the key ${key} of Secret ${secret.namespace}/${secret.name}`,
    value: Buffer.from(String(data[key]), 'base64').toString().trim(),
    scopes: scopesByTokenFlag[key],
  }))
}

/** Returns the data of the Secret. The update has the `resourceVersion` that was read, so it never replaces a token. */
async function fillSecret(
  client: ClusterClient,
  { namespace, name }: SecretName,
): Promise<Readonly<Record<string, unknown>>> {
  const path = `/api/v1/namespaces/${namespace}/secrets/${name}`
  const secret = await client.get(path)
  if (secret === undefined)
    throw new Failure('usage.bad-argument', `Secret ${namespace}/${name} does not exist; create it, with no data`)
  const present = recordOf(secret.data)
  const missing = tokenScopes.filter((key) => !present[key])
  if (missing.length === 0) return present
  const data = { ...present, ...Object.fromEntries(missing.map((key) => [key, btoa(createToken())])) }
  await client.update(path, { ...secret, data })
  return data
}
