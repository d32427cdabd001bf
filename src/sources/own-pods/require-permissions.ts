/** Asks the API server which permissions the user lacks, before a command creates anything. */

import { Failure } from '#base/failure'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { failureOf } from '../cluster/api-errors'
import { apiErrorOf, type ClusterClient } from '../cluster/client'

export type Permission = {
  readonly verbs: readonly string[]
  /** As kubectl writes it, such as `jobs.batch` or `pods/exec`. */
  readonly resource: string
  /** Absent for the whole cluster. */
  readonly namespace?: string
  readonly name?: string
}

/** Throws if a permission is missing. `purpose` is the subject of the message, such as `portolan record`. */
export async function requirePermissions(
  client: ClusterClient,
  permissions: readonly Permission[],
  { purpose, remedy }: { readonly purpose: string; readonly remedy: string },
): Promise<void> {
  const single = permissions.flatMap((permission) => permission.verbs.map((verb) => ({ permission, verb })))
  const allowed = await Promise.all(single.map(({ permission, verb }) => isAllowed(client, permission, verb)))
  const missing = groupBy(
    single.filter((_, at) => !allowed[at]),
    ({ permission }) => permission,
  )
  if (missing.size === 0) return
  const lines = [...missing].map(([{ resource, namespace, name }, same]) => {
    const scope = namespace === undefined ? 'the whole cluster' : `namespace ${namespace}`
    return `  ${same.map(({ verb }) => verb).join(', ')} ${resource}${name === undefined ? '' : ` ${name}`} in ${scope}`
  })
  const headline = `${purpose} needs permissions that you lack in context ${client.context}:`
  throw new Failure('cluster.refused', [headline, ...lines, remedy].join('\n'))
}

/** For a permission without which a command leaves something out. */
export async function hasPermission(client: ClusterClient, permission: Permission): Promise<boolean> {
  return (await Promise.all(permission.verbs.map((verb) => isAllowed(client, permission, verb)))).every(Boolean)
}

async function isAllowed(client: ClusterClient, permission: Permission, verb: string): Promise<boolean> {
  const [type = '', subresource] = permission.resource.split('/')
  const [resource, ...group] = type.split('.')
  const { namespace, name } = permission
  const resourceAttributes = { verb, group: group.join('.'), resource, subresource, namespace, name }
  try {
    const { status } = await client.create('/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', {
      apiVersion: 'authorization.k8s.io/v1',
      kind: 'SelfSubjectAccessReview',
      spec: { resourceAttributes },
    })
    return recordOf(status).allowed === true
  } catch (error) {
    // This is a command's first request, so it explains a cluster that is unavailable.
    const problem = apiErrorOf(error)
    throw problem === undefined || problem.status === 403 ? error : failureOf(problem, client)
  }
}
