/** The template of a workload does not stand for a running pod that has other labels. */
import { describe, expect, test } from 'vitest'
import { type ClusterSketch, flowsOf, objectsOf } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const sketch: ClusterSketch = {
  workloads: ['stream/clicks', 'stream/kafka'],
  calls: [['stream/clicks', 'stream/kafka', 8080]],
}

describe('a pod that the selector of its owner does not match', () => {
  const name = 'clicks-taskmanager-1-1'
  const objects = `---
apiVersion: v1
kind: Pod
metadata:
  namespace: stream
  name: ${name}
  labels: {app: tasks}
  ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: clicks, controller: true}]
spec: {nodeName: a, containers: [{name: c, image: x}]}
status: {phase: Running, podIP: 10.244.0.99}
`

  test.each([
    ['the running pod', name],
    ['an earlier pod', 'clicks-taskmanager-1-7'],
  ])('gets rules of its own from the flows of %s', async (_, recorded) => {
    const cluster = statedCluster({ ...sketch, objects })
    const flows = flowsOf(sketch)
      .replaceAll('clicks-5d8f6b94c7-x2x4z', recorded)
      .replaceAll('{"app":"clicks"}', '{"app":"tasks"}')
      .replaceAll('10.244.0.10', '10.244.0.99')
    cluster.write('flows.jsonl', flows)
    const { items } = await cluster.review('--start', 'all')
    expect(items.map(({ title }) => title)).toContain('stream/clicks-taskmanager → stream/kafka:8080')
    expect(await cluster.close()).toMatchObject({ status: 'ready' })
    expect(await cluster.evaluate(`stream/pod/${name}`, 'stream/deployment/kafka:8080')).toBe(0)
    expect(await cluster.evaluate('stream/pod/clicks-5d8f6b94c7-x2x4z', 'stream/deployment/kafka:8080')).toBe(1)
  })
})

test('a rule for the labels of the template does not allow the traffic of a pod that still runs with others', async () => {
  const cluster = statedCluster(sketch)
  const objects = objectsOf(sketch)
    .replace('{metadata: {labels: {app: clicks', '$&, track: green')
    .replace('app: clicks, pod-template-hash', 'track: blue, $&')
  cluster.write('cluster.yaml', objects)
  cluster.write('flows.jsonl', flowsOf(sketch).replaceAll('{"app":"clicks"}', '{"app":"clicks","track":"blue"}'))
  cluster.write(
    'policies/stream/kafka.yaml',
    `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: stream, name: kafka}
spec:
  podSelector: {matchLabels: {app: kafka}}
  ingress: [{from: [{podSelector: {matchLabels: {track: green}}}], ports: [{port: 8080}]}]
`,
  )
  const fromRunningPod = () => cluster.evaluate('stream/pod/clicks-5d8f6b94c7-x2x4z', 'stream/deployment/kafka:8080')
  expect(await fromRunningPod()).toBe(1)
  const { items } = await cluster.review()
  expect(items).toContainEqual(expect.objectContaining({ kind: 'denied', title: 'stream/clicks → stream/kafka:8080' }))
  expect(await cluster.close()).toMatchObject({ status: 'ready' })
  expect(await fromRunningPod()).toBe(0)
})
