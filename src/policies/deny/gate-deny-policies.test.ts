import { expect, test } from 'vitest'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { clusterWidePoliciesOf } from '#objects/model/deny-marks'
import { type Access, accessPort, allPorts, podsIn, selectAll } from '#policies/access/access'
import { gateDenyPolicies } from './gate-deny-policies'

const chosen: Access = { client: podsIn('dev'), server: podsIn('payments'), ports: [allPorts] }
const tests = podsIn('dev', { ...selectAll, matchLabels: { app: 'tests' } })
const spared: Access = { ...chosen, client: tests, ports: [accessPort('TCP', 8080)] }

const inNamespace = (name: string): string => `{matchLabels: {kubernetes.io/metadata.name: ${name}}}`
const dev = `{namespaces: ${inNamespace('dev')}}`
const devWithoutTests = `{pods: {namespaceSelector: ${inNamespace('dev')}, podSelector: {matchExpressions: [{key: app, operator: NotIn, values: [tests]}]}}}`

const standard = (rule: string): string => `apiVersion: policy.networking.k8s.io/v1alpha1
kind: AdminNetworkPolicy
metadata: {name: p}
spec: {priority: 10, subject: {namespaces: ${inNamespace('payments')}}, ingress: [${rule}]}`

const ciliumWithDefaultDeny = `apiVersion: cilium.io/v2
kind: CiliumClusterwideNetworkPolicy
metadata: {name: p}
spec:
  endpointSelector: {matchLabels: {io.kubernetes.pod.namespace: payments}}
  ingressDeny: [{fromEndpoints: [{matchLabels: {io.kubernetes.pod.namespace: dev, app: tool}}]}]`

test.each([
  ['the other clients', standard(`{action: Deny, from: [${devWithoutTests}]}`), undefined],
  ['another port', standard(`{action: Deny, from: [${dev}], ports: [{portNumber: {port: 22}}]}`), undefined],
  ['the exception', standard(`{action: Deny, from: [${dev}]}`), 'closes-more'],
  ['another namespace', standard(`{action: Deny, from: [{namespaces: ${inNamespace('shop')}}]}`), 'closes-more'],
  ['a Pass rule', standard(`{action: Pass, from: [${devWithoutTests}]}`), 'other-effect'],
  ["Cilium's default deny", ciliumWithDefaultDeny, 'other-effect'],
])('a policy with %s', (_, text, fault) => {
  const policies = clusterWidePoliciesOf(parseCluster(text).value)
  expect(policies).toHaveLength(1)
  expect(gateDenyPolicies({ policies, chosen: [chosen], spared: [spared] })?.kind).toBe(fault)
})
