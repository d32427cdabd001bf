/** Plans trials for plain objects, and builds the workloads and policies of their tests. */
import { type Context, createContext } from '#diagnosis/context/context'
import { buildCluster } from '#objects/manifests/build-cluster'
import { planTrials, type TrialPlan, type TrialRequest } from '#policies/trial/plan-trials'
import { app, networkPolicy, object } from './query-objects'

export const until = '2026-04-08T00:00:00Z'
export const duringTrial = Date.parse('2026-04-01T00:00:00Z')

export function contextOf(objects: readonly object[]): Context {
  const raw = JSON.parse(JSON.stringify(objects)).map((value) => ({
    kind: value.kind,
    apiVersion: value.apiVersion,
    value,
    origin: { file: 'objects' },
  }))
  return createContext({ cluster: buildCluster(raw).value })
}

export function trialOf(objects: readonly object[], request: Omit<TrialRequest, 'until'>): TrialPlan {
  return planTrials(contextOf(objects), { ...request, until })[0]
}

export function deployment(key: string, container: object = {}, labels: object = app(key.split('/')[1]).matchLabels) {
  const containers = [{ name: 'main', image: 'app', ports: [{ containerPort: 8080 }], ...container }]
  return object('apps/v1', 'Deployment', key, {
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  })
}

export function defaultDeny(namespace: string) {
  return networkPolicy(`${namespace}/deny`, { podSelector: {}, policyTypes: ['Ingress', 'Egress'] })
}
