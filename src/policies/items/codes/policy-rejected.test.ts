import { expect, test } from 'vitest'
import { copyChange, judge } from '../../../../test/support/review-changes'
import { write } from '../../../../test/support/review-repositories'
import { withCode } from '../../../../test/support/routine-review'

copyChange()

const rejected = `apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: lock, namespace: desk}
spec: {endpointSelector: {}, ingress: []}
`

test('with a record, a change that adds a rejected policy is not ready, and no choice accepts it', async () => {
  write('r/head/lock.yaml', rejected)
  const result = await judge()
  expect(result.status).toBe('not-ready')
  expect(withCode(result, 'policy-rejected')).toMatchObject([
    { title: 'CiliumNetworkPolicy desk/lock has no effect', choices: [] },
  ])
})
