import { expect, test } from 'vitest'
import { askPolicies } from '../../../../test/policy/evaluate-policies'
import { networkPolicy } from '../../../../test/policy/policy-objects'
import { lintIsolation } from './lint-isolation'

test.each([
  ['Helm', ['policy.isolates-by-accident']],
  ['portolan', []],
])('a policy managed by %s that denies all ingress gives the lint findings %j', (manager, codes) => {
  const policy = networkPolicy('x/a', { podSelector: {}, policyTypes: ['Ingress', 'Egress'], egress: [{}] })
  const metadata = { namespace: 'x', name: 'a', labels: { 'app.kubernetes.io/managed-by': manager } }
  expect(lintIsolation(askPolicies([{ ...policy, metadata }]).cluster).map(({ code }) => code)).toEqual(codes)
})

const policyTypes = ['Ingress', 'Egress']
const onPorts = (...ports: (number | string)[]): object => ({ ports: ports.map((port) => ({ port, protocol: 'UDP' })) })
const toPods = (name: string): object => ({
  to: [{ namespaceSelector: {}, podSelector: { matchLabels: { 'k8s-app': name } } }],
})

function codesOf(spec: object): readonly string[] {
  const { cluster } = askPolicies([networkPolicy('x/a', { podSelector: {}, ...spec })])
  return lintIsolation(cluster).map(({ code }) => code)
}

test.each([
  ['port 53', onPorts(53)],
  ['the ports of OpenShift', onPorts(53, 5353)],
  ['a named port', onPorts('dns')],
  ['its pods', toPods('kube-dns')],
])('a default deny with both types that allows DNS by %s is intended', (_, rule) => {
  expect(codesOf({ policyTypes, egress: [rule] })).toEqual([])
})

test.each([
  ['a DNS rule without policyTypes', { egress: [onPorts(53)] }],
  ['a second rule', { policyTypes, egress: [onPorts(53), toPods('db')] }],
  ['a second port', { policyTypes, egress: [onPorts(53, 443)] }],
  ['a range from port 53', { policyTypes, egress: [{ ports: [{ port: 53, endPort: 443 }] }] }],
  ['the ingress rule of a DNS server', { policyTypes, ingress: [onPorts(53)] }],
])('a policy with %s may close the other direction by accident', (_, spec) => {
  expect(codesOf(spec)).toContain('policy.isolates-by-accident')
})
