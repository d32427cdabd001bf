/** Writes, deletes and lists policies of any kind through the API server. */

import { Failure } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { recordOf, recordsIn } from '#base/json'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import type { PolicyWrite } from '#policies/apply/plan-steps'
import type { PolicyObject } from '#policies/apply/policy-object'
import type { ClusterClient } from '../cluster/client'

export type PolicyApi = {
  readonly client: ClusterClient
  /** As RBAC and quotas name it, such as `networkpolicies.networking.k8s.io`. */
  readonly resourceOf: (policy: PolicyObject) => Promise<string>
  readonly send: (write: PolicyWrite, options?: { readonly isDryRun: boolean }) => Promise<void>
  /** Lists the policies with the kind and the namespace of this one. */
  readonly listBeside: (policy: PolicyObject) => Promise<readonly RawObject[]>
}

export function openPolicyApi(client: ClusterClient): PolicyApi {
  const discovered = new Map<string, Promise<RawRecord | undefined>>()
  // A plan can write a policy twice, and knows only the version before its first write.
  const writtenVersions = new Map<string, unknown>()

  async function pluralOf({ manifest: { apiVersion, kind } }: PolicyObject): Promise<string> {
    const isValid = /^[a-z\d.-]+\/[a-z\d]+$/.test(apiVersion) && !apiVersion.startsWith('.')
    const list = isValid ? await getOrAdd(discovered, apiVersion, () => client.get(`/apis/${apiVersion}`)) : undefined
    const served = recordsIn(list?.resources).find((one) => one.kind === kind && /^[a-z\d]+$/.test(String(one.name)))
    if (served === undefined)
      throw new Failure(
        'cluster.refused',
        `the cluster does not serve the kind ${kind} in ${apiVersion || 'any version'}`,
      )
    return String(served.name)
  }

  async function collectionOf(policy: PolicyObject): Promise<string> {
    const place = policy.namespace === '' ? '' : `/namespaces/${segmentOf(policy.namespace)}`
    return `/apis/${policy.manifest.apiVersion}${place}/${await pluralOf(policy)}`
  }

  return {
    client,
    resourceOf: async (policy) => `${await pluralOf(policy)}.${policy.manifest.apiVersion.split('/')[0]}`,
    async send({ verb, policy }, { isDryRun } = { isDryRun: false }) {
      const { value } = policy.manifest
      const metadata = recordOf(value.metadata)
      const resourceVersion = writtenVersions.get(policy.key) ?? metadata.resourceVersion
      const collection = await collectionOf(policy)
      const path = `${collection}/${segmentOf(policy.name)}`
      // Without strict validation, the server would drop a mistyped field, and the rule would then admit more.
      const query = `?fieldManager=kubectl-portolan&fieldValidation=Strict${isDryRun ? '&dryRun=All' : ''}`
      if (verb === 'delete') {
        const preconditions = { resourceVersion: metadata.resourceVersion }
        return client.removeWith(path, { preconditions, dryRun: isDryRun ? ['All'] : [] })
      }
      const written = await (verb === 'create'
        ? client.create(collection + query, value)
        : client.update(path + query, { ...value, metadata: { ...metadata, resourceVersion } }))
      if (!isDryRun) writtenVersions.set(policy.key, recordOf(written.metadata).resourceVersion)
    },
    async listBeside(policy) {
      const { apiVersion, kind, origin } = policy.manifest
      const list = await client.get(await collectionOf(policy))
      return recordsIn(list?.items).map((value) => ({ apiVersion, kind, value, origin }))
    },
  }
}

/** A URL resolves `..` even if it is encoded. */
function segmentOf(name: string): string {
  if (/^\.{0,2}$/.test(name)) throw new Failure('cluster.refused', `"${name}" is not a valid name`)
  return encodeURIComponent(name)
}
