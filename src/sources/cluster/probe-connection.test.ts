import { expect, test } from 'vitest'
import type { RawRecord } from '#manifests/text/raw-object'
import { probeConnection } from './probe-connection'

/** `stateAt` gives the state of the container after a number of seconds. */
async function probe(stateAt: (seconds: number) => object | undefined, phase = 'Running', spec: object = {}) {
  let time = 0
  let name: string | undefined
  let user: string | undefined
  const said: string[] = []
  const client = {
    context: 'test',
    async get(): Promise<RawRecord> {
      const state = name === undefined ? undefined : stateAt(time / 1000)
      const status = { phase, ephemeralContainerStatuses: state === undefined ? [] : [{ name, state }] }
      return { metadata: { resourceVersion: '1' }, spec: { nodeName: 'a', ...spec }, status }
    },
    async patch(_: string, patch: object): Promise<RawRecord> {
      name = /portolan-probe-\w+/.exec(JSON.stringify(patch))?.[0]
      user = /"runAsUser":(\d+)/.exec(JSON.stringify(patch))?.[1]
      return {}
    },
  }
  const result = await probeConnection(
    client,
    { namespace: 'shop', pod: 'web', address: '10.96.0.20', port: 80, image: 'example/bash' },
    {
      say: (text) => said.push(text),
      now: () => time,
      sleep: async (ms) => {
        time += ms
      },
    },
  ).then(
    ({ outcome }) => outcome,
    (error: Error) => error.message,
  )
  return { result, seconds: Math.round(time / 1000), waits: said.slice(1), isAdded: name !== undefined, user }
}

test('a slow image pull is announced once, and the probe then finishes', async () => {
  const { result, waits } = await probe((seconds) =>
    seconds < 60 ? { waiting: { reason: 'PodInitializing' } } : { terminated: { exitCode: 0 } },
  )
  expect(result).toBe('connected')
  expect(waits).toEqual([expect.stringMatching(/^Waiting .* node a to pull image example\/bash/)])
})

test('a failed image pull ends the probe at once, with the kubelet’s message', async () => {
  expect(await probe(() => ({ waiting: { reason: 'ErrImagePull', message: 'no such host' } }))).toMatchObject({
    result: expect.stringMatching(/node a cannot pull example\/bash: no such host; use --probe-image/),
    seconds: 0,
  })
})

test('a kubelet that ignores the container ends the probe after 20 s', async () => {
  expect(await probe(() => undefined)).toMatchObject({
    result: expect.stringContaining('the kubelet of node a did not report the container'),
    seconds: 20,
    waits: [expect.stringContaining('for the kubelet of node a')],
  })
})

test('a pod that is not running gets no container', async () => {
  expect(await probe(() => undefined, 'Pending')).toMatchObject({
    result: expect.stringContaining('pod shop/web is Pending'),
    isAdded: false,
  })
})

test('the probe runs as the user of the first container, which OpenShift assigns', async () => {
  const done = () => ({ terminated: { exitCode: 0 } })
  const containers = [{ securityContext: { runAsUser: 1_000_680_000 } }]
  expect(await probe(done, 'Running', { containers })).toMatchObject({ user: '1000680000' })
  expect(await probe(done)).toMatchObject({ user: '65532' })
})
