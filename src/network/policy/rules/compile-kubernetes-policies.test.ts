import { expect, test } from 'vitest'
import { buildCluster } from '#objects/manifests/build-cluster'
import { compileKubernetesPolicies } from './compile-kubernetes-policies'

/** All policies have this one object, as they do with a YAML alias. */
const spec = { podSelector: {}, ingress: [{ from: [{ podSelector: {} }] }] }

function ruleOf(namespace: string, name: string) {
  const type = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' }
  const policy = { ...type, value: { ...type, metadata: { namespace, name }, spec }, origin: { file: 'f.yaml' } }
  return compileKubernetesPolicies(buildCluster([policy]).value)[0].rules[0]
}

test('two readings of one manifest share their compiled rules', () => {
  expect(ruleOf('shop', 'own')).toBe(ruleOf('shop', 'own'))
})

test('two policies with one spec have separate rules', () => {
  expect(ruleOf('shop', 'own')).not.toBe(ruleOf('shop', 'copy'))
})

test('one spec in two namespaces admits the pods of each', () => {
  expect(ruleOf('shop', 'own').peers).toMatchObject([{ namespaces: { name: 'shop' } }])
  expect(ruleOf('bank', 'own').peers).toMatchObject([{ namespaces: { name: 'bank' } }])
})
