/** Adds a cluster-wide kind of policy to a lab. Its schema checks nothing, so its objects keep the fields exactly as Portolan writes them. */
import { eventually } from './eventually'
import type { Lab } from './lab'

/** Returns the path of the kind's objects. The API server adds the `defaults` to each `spec`. */
export async function addSchemalessKind(
  { api }: Lab,
  apiVersion: string,
  kind: string,
  defaults: Readonly<Record<string, string>> = {},
): Promise<string> {
  const [group, version] = apiVersion.split('/')
  const plural = kind.toLowerCase().replace(/y$/, 'ies')
  const objectWith = (properties: object) => ({
    type: 'object',
    'x-kubernetes-preserve-unknown-fields': true,
    properties,
  })
  const fields = Object.entries(defaults).map(([name, value]) => [name, { type: 'string', default: value }])
  const schema = { openAPIV3Schema: objectWith({ spec: objectWith(Object.fromEntries(fields)) }) }
  await api('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: `${plural}.${group}`, annotations: { 'api-approved.kubernetes.io': 'unapproved, a test' } },
    spec: {
      group,
      scope: 'Cluster',
      names: { kind, plural },
      versions: [{ name: version, served: true, storage: true, schema }],
    },
  })
  await eventually(`the kind ${kind}`, async () =>
    (await api('GET', `/apis/${apiVersion}`)).resources.some(({ name }) => name === plural),
  )
  return `/apis/${apiVersion}/${plural}`
}
