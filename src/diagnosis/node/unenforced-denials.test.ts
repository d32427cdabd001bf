import { expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { call, payObjects } from '../../../test/support/review'
import { unenforcedDenials } from './unenforced-denials'

const closed = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: closed, namespace: pay, creationTimestamp: '2026-12-19T00:00:00Z'}
spec: {podSelector: {}, policyTypes: [Ingress]}
`

test.each([
  [{ node: 'a' }, /^connections to pay\/db port 5432 succeed, although/],
  [{ node: 'a', wasOpen: true }, /^an open connection to pay\/db port 5432 will fail when it reconnects/],
])('a denied success with the detail %j', (detail, message) => {
  const context = createContext({ cluster: parseCluster(`${payObjects}---${closed}`).value })
  const found = unenforcedDenials(context, call('web', 'db', 5432, { detail }))
  expect(found.map(({ finding }) => finding.message)).toEqual([expect.stringMatching(message)])
})
