import { expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { findOpenNamespaces } from './find-open-namespaces'

const both = 'podSelector: {}, policyTypes: [Ingress, Egress]'
const policy = (name: string, spec: string, metadata = ''): string =>
  `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: ${name}${metadata}}, spec: {${spec}}}`
const trial = policy(
  'trial',
  `${both}, ingress: [{}], egress: [{}]`,
  ', labels: {portolan.dev/trial: shop}, annotations: {portolan.dev/trial-subject: shop}',
)
const ciliumDeny =
  '{apiVersion: cilium.io/v2, kind: CiliumClusterwideNetworkPolicy, metadata: {name: deny}, spec: {endpointSelector: {}, ingress: [{}], egress: [{}]}}'

test.each<[string, string[], string[]]>([
  ['no policy', [], ['ingress egress']],
  ['a default deny', [policy('deny', both)], []],
  ['a default deny for ingress', [policy('deny', 'podSelector: {}')], ['egress']],
  ['a policy for one workload', [policy('web', 'podSelector: {matchLabels: {app: web}}')], ['ingress egress']],
  [
    'a policy that opens it again',
    [policy('deny', both), policy('all', 'podSelector: {}, ingress: [{}]')],
    ['ingress'],
  ],
  ['a trial', [policy('deny', both), trial], ['on trial']],
  ['a cluster-wide default deny of Cilium', [ciliumDeny], []],
])('a namespace with %s', (_, policies, expected) => {
  const namespaces = ['shop', 'portolan-verify-x7k2p'].map(
    (name) => `{apiVersion: v1, kind: Namespace, metadata: {name: ${name}}}`,
  )
  const context = createContext({ cluster: parseCluster([...namespaces, ...policies].join('\n---\n')).value })
  const open = findOpenNamespaces(context, 0).map(({ withoutDefaultDeny, isOnTrial }) =>
    [...withoutDefaultDeny, ...(isOnTrial ? ['on trial'] : [])].join(' '),
  )
  expect(open).toEqual(expected)
})
