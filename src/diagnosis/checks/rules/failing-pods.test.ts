import { expect, test } from 'vitest'
import { runWithProgress } from '#base/progress-generator'
import { checkCluster } from '#diagnosis/checks/check-cluster'
import {
  ago,
  answerTo,
  app,
  crashing,
  event,
  falseCondition,
  logOf,
  oneOrNone,
  problemsOf,
  quota,
  restarted,
  server,
  withLogs,
} from '../../../../test/support/reported-objects'
import { live, running, service, workload } from '../../../../test/support/shop-objects'

test.each<[string, readonly unknown[], RegExp?]>([
  [
    'a quota',
    [app('other'), { ...live(workload('web')), status: quota }, live(service('web'))],
    /^error check.pods-not-started .* exceeded quota: team$/,
  ],
  [
    'an absent Secret',
    server('web', {
      status: { state: { waiting: { reason: 'CreateContainerConfigError', message: 'secret "db" not found' } } },
    }),
    /^error check.pods-not-started .* secret "db" not found$/,
  ],
  [
    'a pod that no Service needs and that cannot start',
    app('job', { status: { state: { waiting: { reason: 'ErrImagePull' } } } }),
  ],
  [
    'a probe of a port that is not HTTP',
    [
      server('web', { isReady: false }),
      event(
        'Pod web-0',
        'Unhealthy',
        'Readiness probe failed: Get "http://10.244.1.2:8080/": malformed HTTP status code "\\x00"',
      ),
    ],
    /^error check.pods-not-ready .* on port 8080: malformed HTTP$/,
  ],
  [
    'a liveness probe that kills a ready pod',
    [
      server('web', { status: restarted(5), isReady: true }),
      event('Pod web-0', 'Unhealthy', 'Liveness probe failed: failed to connect service "10.244.1.2:8081"'),
    ],
    /^warning check.container-exits .* by the kubelet: Liveness probe failed on port 8081/,
  ],
  ['a container that has recovered', server('web', { status: restarted(45), isReady: true })],
  ['a first restart', app('worker', { status: { ...crashing(), restartCount: 1 } })],
  [
    'a crash without a known cause',
    app('worker', { status: crashing('panic: nil map') }),
    /^warning check.container-exits .* with status 1$/,
  ],
  [
    'no memory',
    server('web', { status: crashing('', { reason: 'OOMKilled' }) }),
    /^error check.container-exits .* out of memory$/,
  ],
  [
    'a termination message',
    app('worker', {
      status: crashing('dial tcp: lookup postgres.shop.svc.cluster.local on 10.96.0.10:53: no such host'),
    }),
    /^error check.container-exits .* Service shop\/postgres does not exist$/,
  ],
  [
    'a crash before its server became ready',
    [server('web', { readyFor: 20 }), app('worker', { status: crashing('connect ECONNREFUSED 10.96.1.3:80') })],
  ],
])('%s', (_, objects, pattern) => {
  expect(problemsOf(withLogs(objects))).toEqual(oneOrNone(pattern))
})

test('a failed connection that stops one replica of two is a warning', () => {
  const [owner, down] = app('worker', { status: crashing('lookup postgres.shop.svc.cluster.local: no such host') })
  const [, ready] = app('worker')
  const other = { ...ready, metadata: { ...ready.metadata, name: 'worker-1', uid: 'other' } }
  expect(problemsOf(withLogs([owner, down, other]))).toEqual(oneOrNone(/^warning check.container-exits/))
})

const failedProbe = event(
  'Pod web-0',
  'Unhealthy',
  'Liveness probe failed: dial tcp 10.244.1.2:8081: connect: connection refused',
)
const byKubelet = 'keeps being restarted by the kubelet: Liveness probe failed on port 8081: connection refused'

test.each([
  ['fatal: option fast-path needs direct routing', 1, 'keeps exiting with status 1'],
  ['npm error signal SIGTERM', 1, byKubelet],
  ['error: order 17 has no currency', 137, byKubelet],
  ['started', 2, byKubelet],
])('a container fails its probe, and ends with %j and status %d', (message, exitCode, clause) => {
  const objects = [app('web', { status: crashing(message, { exitCode }) }), failedProbe]
  expect(problemsOf(withLogs(objects))).toEqual([`warning check.container-exits StatefulSet shop/web ${clause}`])
})

test('the refusals that clients log are an effect of a server that restarts', () => {
  const objects = [app('client'), server('web', { status: restarted(5), isReady: true })]
  expect(problemsOf(withLogs(objects, { 'client-0': logOf('connect ECONNREFUSED 10.96.1.3:80') }))).toEqual([
    'error check.container-exits StatefulSet shop/web keeps exiting with status 2',
  ])
})

test('among pods whose owner is not in the input, the one that exits is named', () => {
  const [, waiting] = app('worker', { isReady: false })
  const [, pod] = app('worker', { status: crashing('panic: nil map') })
  const exiting = live({ ...pod, metadata: { ...pod.metadata, name: 'worker-1' } })
  expect(problemsOf(withLogs([waiting, exiting]))).toEqual([
    'warning check.container-exits Pod shop/worker-1 keeps exiting with status 1',
  ])
})

test.each([
  [{ httpGet: { port: 8080 } }, 'the probe’s port and path'],
  [{ tcpSocket: { port: 8080 } }, 'the probe’s port'],
  [{ exec: { command: ['check'] } }, 'what makes the probe fail'],
])('the fix for the liveness probe %j names only its own settings', (livenessProbe, target) => {
  const objects = server('web', { status: crashing('', { exitCode: 137 }), container: { livenessProbe } })
  const answer = answerTo(withLogs([objects, event('Pod web-0', 'Unhealthy', 'Liveness probe failed:')]), 'shop/web')
  expect(JSON.stringify(answer)).toContain(`correct ${target}, or give`)
})

const endedAt = (name: string, age: number) => {
  const terminated = { exitCode: 255, reason: 'Error', startedAt: ago(600), finishedAt: ago(age) }
  return app(name, { status: { ...restarted(40), lastState: { terminated } }, isReady: true })
}

test.each([
  ['together, as in a node restart', [endedAt('web', 60), endedAt('db', 60)], 0],
  ['at different times', [endedAt('web', 60), endedAt('db', 120)], 2],
  ['together, beside a pod that stayed ready', [endedAt('web', 60), endedAt('db', 60), app('other')], 2],
])('ready containers of two workloads last ended %s', (_title, objects, count) => {
  const { cluster, ...context } = withLogs(objects)
  const pods = new Map([...cluster.pods].filter(([, { meta }]) => meta.namespace === 'shop'))
  const problems = problemsOf({ ...context, cluster: { ...cluster, pods } })
  expect(problems.filter((one) => one.includes('check.container-exits'))).toHaveLength(count)
})

const unschedulable = falseCondition('PodScheduled', 'Unschedulable', '0/1 nodes are available: 1 Insufficient cpu.')
const pulling = { containerStatuses: [{ name: 'main', state: { waiting: { reason: 'ImagePullBackOff' } } }] }

test.each([
  ['give the pod what the scheduler reports as missing', undefined, { phase: 'Pending', ...unschedulable }],
  ['find out why its containers do not run', 'a', { phase: 'Pending', ...pulling }],
  [
    'check the events and the readiness probe of the pod',
    'a',
    { phase: 'Running', ...falseCondition('Ready', '', '') },
  ],
])('the fix for an unready pod beside a ready one is: %s', (hint, nodeName, status) => {
  const [owner, ready] = running('web', { nodes: ['a'] })
  const metadata = { ...ready.metadata, name: 'web-1', uid: 'other' }
  const unready = { ...ready, metadata, spec: { ...ready.spec, nodeName }, status }
  const { findings } = runWithProgress(checkCluster(withLogs([owner, ready, unready, live(service('web'))])))
  expect(findings.find(({ code }) => code === 'explain.pod-not-ready')?.hint).toContain(hint)
})
