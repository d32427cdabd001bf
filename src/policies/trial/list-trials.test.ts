import { expect, test } from 'vitest'
import { buildCluster } from '#objects/manifests/build-cluster'
import { networkPolicy, rawOf } from '../../../test/support/apply-model'
import { base, ciliumConfig } from '../../../test/support/query-objects'
import { contextOf, defaultDeny, deployment, duringTrial, trialOf, until } from '../../../test/support/trials'
import { listTrials, withoutTrials } from './list-trials'

const closed = [...base, ciliumConfig, defaultDeny('shop'), defaultDeny('ops')]
const objects = [...closed, deployment('shop/billing')]
const { manifests } = trialOf(objects, { workloads: ['shop/billing'] })

const trialsIn = (all: readonly object[]) => listTrials(contextOf(all).cluster, duringTrial)
const edited = (from: string, to: string) =>
  trialsIn([...objects, ...JSON.parse(JSON.stringify(manifests).replaceAll(from, to))])[0]

test('each trial is listed with its subject, its date and the command that ends it', () => {
  const valid = { untilMs: Date.parse(until), isOverdue: false, lacksDate: false, wider: [] }
  expect(trialsIn([...objects, ...manifests, ...trialOf(objects, { namespaces: ['ops'] }).manifests])).toMatchObject([
    {
      ...valid,
      subject: { namespace: 'ops' },
      endCommand: "kubectl delete networkpolicy -n ops -l 'portolan.dev/trial=ops'",
    },
    {
      ...valid,
      subject: { namespace: 'shop', workload: { kind: 'Deployment', name: 'billing' } },
      policies: expect.arrayContaining(
        manifests.map(({ kind, metadata }) => expect.objectContaining({ kind, ...metadata })),
      ),
      endCommand:
        "kubectl delete 'ciliumnetworkpolicy,networkpolicy' -A -l 'portolan.dev/trial=shop.deployment.billing'",
    },
  ])
})

test.each([
  ['2026-03-31T23:59:59Z', true, false],
  ['2026-06-30T00:00:00Z', false, false],
  ['2026-07-01T00:00:00Z', false, true],
  ['sprint 5', false, true],
  ['', false, true],
])('the date "%s" is overdue: %s, and lacking: %s', (date, isOverdue, lacksDate) => {
  expect(edited(until, date)).toMatchObject({ isOverdue, lacksDate })
})

test.each([
  ['the subject is not deployed', closed],
  ['its port changes', [...closed, deployment('shop/billing', { ports: [{ containerPort: 9090 }] })]],
  ['it is recreated with another label', [...closed, deployment('shop/billing', {}, { app: 'billing', tier: 'back' })]],
  ['it gets a canary', [...objects, deployment('shop/canary', {}, { app: 'billing', track: 'canary' })]],
  ['namespaces open and close', [...base, deployment('shop/billing'), defaultDeny('pay')]],
])('a trial stays valid if %s', (_title, changed) => {
  expect(trialsIn([...changed, ...manifests])).toMatchObject([{ wider: [] }])
})

test.each([
  ['{"app":"billing"}', '{}', 'other-pods'],
  ['{"app":"billing"}', '{"app":"web"}', 'other-pods'],
  ['{"app":"billing"}', '{"trial":"true"}', 'other-pods'],
  ['{"kubernetes.io/metadata.name":"shop"}', '{}', 'other-pods'],
  ['"port":8080', '"port":8080,"endPort":9000', 'undeclared-ports'],
  ['[{"protocol":"TCP","port":8080}]', '[]', 'undeclared-ports'],
  ['169.254.0.0/16', '169.254.0.0/24', 'link-local'],
  ['"remote-node"', '"world"', 'other-form'],
  ['portolan.dev/trial-subject', 'note', 'no-subject'],
])('replacing %s with %s widens a trial', (from, to, expected) => {
  expect(new Set(edited(from, to).wider.map(({ excess }) => excess))).toEqual(new Set([expected]))
})

test('withoutTrials removes only the policies of trials', () => {
  const cluster = withoutTrials(contextOf([...objects, ...manifests]).cluster)
  expect([...cluster.networkPolicies.keys(), ...cluster.ciliumPolicies.keys()].sort()).toEqual([
    'ops/deny',
    'shop/deny',
  ])
  expect(withoutTrials(cluster)).toBe(cluster)
})

test('the bridge of a running apply is no forgotten trial, until it is an hour old', () => {
  const metadata = {
    name: '00-bridge-open-1',
    namespace: 'shop',
    creationTimestamp: '2027-01-01T00:00:00Z',
    labels: { 'portolan.dev/trial': 'shop', 'portolan.dev/bridge': 'open' },
    annotations: { 'portolan.dev/trial-subject': 'shop' },
  }
  const cluster = buildCluster([rawOf(networkPolicy('', { podSelector: {}, ingress: [{}] }, metadata))]).value
  const at = (time: string) => listTrials(cluster, Date.parse(`2027-01-01T${time}:00Z`))
  expect(at('00:59')).toMatchObject([{ subject: { namespace: 'shop' }, isOverdue: false, lacksDate: false, wider: [] }])
  expect(at('01:01')).toMatchObject([{ isOverdue: true }])
})
