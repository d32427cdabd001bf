import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parseManifestText } from '#objects/manifests/parse-text'
import { emptyCluster } from '#objects/model/cluster'
import { hubbleAdviceOf, nameAdviceOf } from './recording-advice'

function clusterOf(name: string, more = '') {
  const text = readFileSync(`test/policy/hubble/week/${name}.json`, 'utf8')
  return buildCluster([text, more].flatMap((one) => parseManifestText(one, name).value)).value
}

test.each([
  ['cilium', /^set hubble.relay.enabled.*address=hubble-relay.kube-system:80$/, /^apply this policy/, true],
  ['gke', /^run gcloud.*tlsSecret=gke-managed-dpv2-observability/, /GKE has no such rule/, false],
  ['aks', /^run az aks.*serverName=instance.hubble-relay/, /ACNS/, true],
])('the advice for %s is possible there', (platform, hubble, names, hasPolicy) => {
  const cluster = clusterOf(platform)
  expect(hubbleAdviceOf(cluster)).toMatch(hubble)
  expect(nameAdviceOf(cluster).text).toMatch(names)
  expect('dnsPolicy' in nameAdviceOf(cluster)).toBe(hasPolicy)
})

test('a Relay that runs is named with its own namespace', () => {
  const relay =
    'apiVersion: v1\nkind: Service\nmetadata: {name: hubble-relay, namespace: net}\nspec: {ports: [{port: 80}]}'
  expect(hubbleAdviceOf(clusterOf('cilium', relay))).toMatch(/^give .*=hubble-relay.net:80$/)
})

test('without Cilium, Hubble is no advice', () => {
  expect(hubbleAdviceOf(emptyCluster)).toBeUndefined()
})
