import { expect, test } from 'vitest'
import { matchClusters } from './match-clusters'

/** Each workload is `NAMESPACE/NAME SOURCE`. */
function clusterOf(all: string[], others: string[] = []) {
  const workloads = all.map((text) => {
    const [namespace, name, source] = text.split(/[/ ]/)
    return { namespace, kind: 'Deployment', name, source, labels: {} }
  })
  return { workloads, namespaces: [...new Set([...workloads.map(({ namespace }) => namespace), ...others])] }
}

function pairsOf(own: string[], other: string[]): string[] {
  const { workloads } = matchClusters(clusterOf(own), clusterOf(other))
  return [...workloads]
    .map(([key, { namespace, name }]) => `${key.replace('/Deployment', '')} ${namespace}/${name}`)
    .sort()
}

test('a common source matches workloads whose namespaces and names all differ', () => {
  expect(pairsOf(['live/storefront web.yaml'], ['test/preview web.yaml'])).toEqual(['live/storefront test/preview'])
})

test('the releases of one chart match without the suffix of their cluster', () => {
  const releases = (suffix: string) => ['orders', 'billing'].map((name) => `${name}-${suffix}/app chart`)
  expect(pairsOf(releases('prod'), releases('staging').reverse())).toEqual([
    'billing-prod/app billing-staging/app',
    'orders-prod/app orders-staging/app',
  ])
})

test('the workloads of one file match without the prefix of one cluster', () => {
  expect(pairsOf(['shop/web all', 'shop/db all'], ['shop/stg-web all', 'shop/stg-db all'])).toEqual([
    'shop/db shop/stg-db',
    'shop/web shop/stg-web',
  ])
})

test('two releases that each only one cluster has do not match', () => {
  expect(pairsOf(['shop/web chart', 'shop/admin chart'], ['shop/web chart', 'shop/debug chart'])).toEqual([
    'shop/web shop/web',
  ])
})

test('workloads without a common source match by name', () => {
  expect(pairsOf(['shop/web a', 'shop/db b'], ['shop/web c', 'shop/cache d'])).toEqual(['shop/web shop/web'])
})

test('a namespace without workloads in the repository matches by name', () => {
  const { namespaceOf } = matchClusters(
    clusterOf(['shop-prod/web web.yaml'], ['redis-prod', 'monitoring']),
    clusterOf(['shop-staging/web web.yaml'], ['redis-staging']),
  )
  expect(['shop-prod', 'redis-prod', 'monitoring'].map(namespaceOf)).toEqual([
    'shop-staging',
    'redis-staging',
    'monitoring',
  ])
})
