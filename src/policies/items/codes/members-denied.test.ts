import { expect, test } from 'vitest'
import { openRecording } from '../../../../test/support/recorded-cases'

/** The notebooks of these users, of which the whole record has four. */
function openNotebooks(...users: string[]) {
  const recording = openRecording('lasting/notebooks', 'lab')
  const keepUsers = (...kept: string[]): void => {
    const isKept = (text: string): boolean => kept.includes(/jupyter-([a-z]+)/.exec(text)?.[1] ?? kept[0])
    recording.write('some.jsonl', recording.read('flows.jsonl.gz').trim().split('\n').filter(isKept).join('\n'))
    recording.write(
      'some.yaml',
      recording
        .read('cluster.yaml')
        .split(/^---\n/m)
        .filter(isKept)
        .join('---\n'),
    )
  }
  keepUsers(...users)
  const next = {
    name: 'next',
    namespace: 'lab',
    labels: { app: 'jupyterhub', component: 'singleuser-server', 'hub.jupyter.org/username': 'new' },
  }
  recording.write(
    'next.json',
    JSON.stringify({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: next,
      spec: { containers: [{ name: 'main', image: 'none' }] },
    }),
  )
  recording.use({ flows: ['some.jsonl'], objects: ['some.yaml'] })
  return {
    ...recording,
    keepUsers,
    denied: async (...words: string[]) =>
      (await recording.review(...words)).blocking.filter(({ kind }) => kind === 'denied'),
    evaluateNext() {
      recording.use({ objects: ['some.yaml', 'next.json'] })
      return recording.evaluate('lab/deployment/proxy', 'lab/pod/next:8888')
    },
  }
}

test('two notebooks are one item, whose group admits the next user', async () => {
  const { review, denied, evaluateNext } = openNotebooks('north', 'west')
  const items = await denied()
  expect(items).toMatchObject([
    { code: 'group-offered' },
    { code: 'members-denied', takenBy: expect.not.stringMatching(/^usual$/) },
  ])
  const args = items.flatMap(({ id }) => ['--allow', id])
  for (const _ of ['decided', 'repeated'])
    expect((await review(...args)).blocking.filter(({ kind }) => kind !== 'unseen')).toEqual([])
  expect(await evaluateNext()).toBe(0)
  await review('--remove', args[1])
  expect(await evaluateNext()).toBe(1)
})

test('its own id allows only the present members', async () => {
  const { denied, evaluateNext } = openNotebooks('north', 'west')
  const [, { id }] = await denied()
  expect(await denied('--allow', id)).toEqual([])
  expect(await evaluateNext()).toBe(1)
})

test('a second member gets the offer although the first has its rule', async () => {
  const { denied, allowEach, keepUsers } = openNotebooks('north')
  expect(await denied()).toMatchObject([{ code: 'connection-denied' }])
  await allowEach()
  keepUsers('north', 'west')
  expect(await denied()).toMatchObject([
    { code: 'group-offered' },
    { code: 'members-denied', title: 'lab/proxy → lab/jupyter-west:8888' },
  ])
})
