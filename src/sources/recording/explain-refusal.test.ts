import { expect, test } from 'vitest'
import { parseRefusal } from '../own-pods/refusal'
import { remedyOf } from './explain-refusal'

const remedyFor = (message: string, namespace = 'default'): string =>
  remedyOf(parseRefusal(message), { namespace, clusterFlags: ' --context prod', refused: 'pod' }, undefined).join('\n')

const podSecurity = 'pods "x" is forbidden: violates PodSecurity "baseline:latest": host namespaces (hostNetwork=true)'

test.each<[string, string, string]>([
  [
    'OpenShift',
    'FailedCreate: Error creating: pods "x-" is forbidden: unable to validate against any security context constraint: [provider "anyuid": Forbidden: not usable by user or serviceaccount]',
    'oc adm policy add-scc-to-user privileged -z default -n portolan-record --context prod',
  ],
  [
    'GKE Autopilot',
    'admission webhook "warden-validating.common-webhooks.networking.gke.io" denied the request: GKE Warden rejected the request. Violations details: {"[denied by autogke-disallow-hostnamespaces]":["enabling hostNetwork is not allowed in Autopilot."]}',
    '--enable-dataplane-v2-flow-observability',
  ],
  [
    'a policy engine that applies the Pod Security Standards itself',
    'admission webhook "validate.kyverno.svc-fail" denied the request: baseline: It violates PodSecurity "baseline:latest"',
    'in namespace default from the admission webhook "validate.kyverno.svc-fail".',
  ],
  [
    'a webhook that is down',
    'Internal error occurred: failed calling webhook "check.example.com": failed to call webhook: context deadline exceeded',
    'The webhook "check.example.com" does not respond.',
  ],
  ['a quota', 'pods "x" is forbidden: failed quota: team: must specify limits.cpu for: agent', 'ResourceQuota team'],
  ['a LimitRange', 'pods "x" is forbidden: maximum cpu usage per Pod is 1. No limit is specified', 'a LimitRange'],
  ['an unknown rule', 'pods "x" is forbidden: no', 'Ask an administrator to admit the pods'],
])('%s gets its own remedy, and not that of Pod Security', (_, message, remedy) => {
  expect(remedyFor(message)).toContain(remedy)
  expect(remedyFor(message)).not.toContain('kubectl label')
})

test('Pod Security gets the commands for a namespace, which create it only if it is not in use already', () => {
  expect(remedyFor(podSecurity)).toContain('kubectl create namespace portolan-record --context prod')
  expect(remedyFor(podSecurity, 'portolan-record')).toMatch(/:\n {2}kubectl label --overwrite [^\n]+$/)
})
