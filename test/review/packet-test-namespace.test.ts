/** The namespace of `policy verify` is no part of a review, unless a flow shows that something else uses it. */
import { expect, test } from 'vitest'
import { renderTestPolicies } from '#sources/verify/test-objects'
import type { Call } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const workloads = ['shop/web', 'shop/api', 'portolan-verify-x7k2p/test']
const usual: Call = ['shop/web', 'shop/api', 8080]
const owner = { apiVersion: 'batch/v1', kind: 'Job', name: 'portolan-verify-1', uid: '1' }

async function reviewedNamespaces(...calls: Call[]): Promise<string[]> {
  const { namespaces } = await statedCluster({ workloads, calls }).review('--start', 'all')
  return namespaces.map(({ namespace }) => namespace)
}

test('--start all skips the namespace of a running test', async () => {
  expect(await reviewedNamespaces(usual)).toEqual(['shop'])
})

test.each(['portolan-verify-x7k2p', 'shop'])('the policies of a test in %s cause no item', async (namespace) => {
  const objects = Object.values(renderTestPolicies('portolan-verify-1', { run: '1', owner })).map((policy) => {
    const metadata = { ...policy.metadata, namespace }
    return `---\n${JSON.stringify({ ...policy, metadata })}\n`
  })
  const { close, print } = statedCluster({ workloads, calls: [usual], objects: objects.join('') })
  await close()

  const { code, out } = await print('-o', 'json')

  expect([code, out.includes('portolan-verify')]).toEqual([0, false])
})

test('a namespace with that name is reviewed once it has a flow', async () => {
  expect(await reviewedNamespaces(usual, ['portolan-verify-x7k2p/test', 'shop/api', 8080])).toEqual([
    'portolan-verify-x7k2p',
    'shop',
  ])
})
