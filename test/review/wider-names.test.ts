/** An imported label can be that of one workload at first, and of a second one later. A name must then not act on both. */

import { expect, test } from 'vitest'
import { app, defaultDeny, deployment, egressOf, policy, repositoryWith } from '../support/handwritten-mill'

const stores = '{matchLabels: {tier: store}}'
const port = 'ports: [{port: 8080}]'
const store = (name: string): string =>
  deployment(`mill/${name}`, { labels: `app: ${name}, tier: store`, container: 'ports: [{containerPort: 8080}]' })

/** The import names the label `mill/silo`. `mill/bin` gets it afterwards. */
async function millWithSecondStore() {
  const mill = repositoryWith({
    'apps/hopper.yaml': deployment('mill/hopper'),
    'apps/sifter.yaml': deployment('mill/sifter'),
    'apps/silo.yaml': store('silo'),
    'policies/all.yaml': [
      defaultDeny,
      policy('mill/hopper', egressOf('hopper', `{to: [{podSelector: ${stores}}], ${port}}`)),
      policy(
        'mill/stores',
        `{podSelector: ${stores}, policyTypes: [Ingress], ingress: [{from: [${app('hopper')}], ${port}}]}`,
      ),
    ].join('---\n'),
  })
  expect(await mill.prepare('policy', 'import', '.')).toMatchObject({ code: 0 })
  mill.write('apps/bin.yaml', store('bin'))
  const file = Object.keys(mill.tree()).find((path) => path.endsWith('portolan-access.txt'))
  const works = async (client: string, server: string): Promise<boolean> =>
    (await mill.run('policy', 'eval', `mill/deploy/${client}`, `mill/deploy/${server}:8080`, '--from', '.')).code === 0
  return { ...mill, file, works }
}

const refusal = { code: 2, err: expect.stringContaining('has the labels tier=store, which also select mill/bin') }

test.each([
  ['allow', 'mill/sifter', true],
  ['block', 'mill/hopper', false],
])('policy %s refuses the name, and takes the labels for both workloads', async (verb, client, isOpen) => {
  const mill = await millWithSecondStore()
  const before = mill.tree()
  expect(await mill.run('policy', verb, client, 'mill/silo:8080', '.')).toMatchObject(refusal)
  expect(mill.tree()).toEqual(before)

  expect(await mill.run('policy', verb, client, 'mill/tier=store:8080', '.')).toMatchObject({ code: 0 })
  for (const server of ['silo', 'bin']) expect(await mill.works(client.slice(5), server)).toBe(isOpen)
})

test('a typed line is refused until the printed workload line separates the two', async () => {
  const mill = await millWithSecondStore()
  mill.write(mill.file, `${mill.read(mill.file)}allow mill/sifter -> mill/silo:8080\n`)
  const refused = await mill.run('policy', 'compile', '.')
  expect(refused).toMatchObject(refusal)

  const [printed] = /workload mill\/silo Deployment.*/.exec(refused.err)
  mill.write(mill.file, mill.read(mill.file).replace(/^workload mill\/silo .*/m, printed))
  expect(await mill.run('policy', 'compile', '.')).toMatchObject({ code: 0 })
  expect([await mill.works('sifter', 'silo'), await mill.works('sifter', 'bin')]).toEqual([true, false])
})

test('the lines of a deleted workload stay until the other one has its own', async () => {
  const mill = await millWithSecondStore()
  mill.remove('apps/silo.yaml')
  const remove = () => mill.run('policy', 'remove', '--workload', 'mill/silo', '.')
  expect(await remove()).toMatchObject(refusal)

  expect(await mill.run('policy', 'compile', '.', '--rename', 'mill/silo=mill/bin')).toMatchObject({ code: 0 })
  expect(await remove()).toMatchObject({ code: 0 })
  expect(await mill.works('hopper', 'bin')).toBe(true)
})

test('a second workload behind the same Service is part of the name', async () => {
  const mill = await millWithSecondStore()
  const spec = 'spec: {selector: {tier: store}, ports: [{port: 8080}]}'
  mill.write('apps/service.yaml', `apiVersion: v1\nkind: Service\nmetadata: {name: stores, namespace: mill}\n${spec}\n`)
  expect(await mill.run('policy', 'allow', 'mill/sifter', 'mill/silo:8080', '.')).toMatchObject({ code: 0 })
})
