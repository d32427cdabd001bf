import { expect, test } from 'vitest'
import { shop } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

const metadata = { namespace: 'shop', name: 'extra' }

async function reviewsOf(apiVersion: string, kind: string) {
  const { write, print } = statedCluster(shop)
  const reviews = []
  for (const text of [
    `kind: ${kind} # A remark\nmetadata: ${JSON.stringify(metadata)}\napiVersion: ${apiVersion}\nspec: {}\n`,
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [{ apiVersion, kind, metadata, spec: {} }] }, null, 2),
  ]) {
    write('policies/extra.yaml', text)
    reviews.push(await print('-n', 'shop'))
  }
  write('policies/kustomization.yaml', 'resources: [extra.yaml]\ncommonAnnotations: {team: shop}\n')
  return [...reviews, await print('-n', 'shop')]
}

test.each([
  ['networking.k8s.io/v1', 'NetworkPolcy'],
  ['networking.k8s.io/v1', 'ＮｅｔｗｏｒｋＰｏｌｉｃｙ'],
  ['networking.k8s.io/v1', 'Network Policy'],
  ['networking.k8s.io/v1', 'Firewall'],
  ['policy.networking.k8s.io/v1alpha1', 'AdminPolicy'],
  ['cilium.io/v2', 'CiliumNetworkPolicys'],
  ['cilium.io/v2', 'cnp'],
  ['projectcalico.org/v3', 'GlobalNetwrokPolicy'],
])('the review refuses a document of %s with the kind %s', async (apiVersion, kind) => {
  for (const review of await reviewsOf(apiVersion, kind))
    expect(review).toMatchObject({ code: 2, err: expect.stringContaining(`there is no kind ${kind} in ${apiVersion}`) })
})

test.each([
  ['networking.k8s.io/v1', 'IngressClass'],
  ['gateway.networking.k8s.io/v1', 'BackendTLSPolicy'],
  ['cilium.io/v2alpha1', 'CiliumBGPPeeringPolicy'],
  ['projectcalico.org/v3', 'BGPPeer'],
])('the review skips a document of %s with the kind %s', async (apiVersion, kind) => {
  for (const review of await reviewsOf(apiVersion, kind)) expect(review).toMatchObject({ code: 1, err: '' })
})
