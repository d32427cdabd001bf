/** A person types what they know, which is often the name or the port of a Service. No command may then pass in silence. */

import { expect, test } from 'vitest'
import { deployment, repositoryWith } from '../support/handwritten-mill'

const service = `apiVersion: v1\nkind: Service\nmetadata: {name: db, namespace: mill}\nspec: {selector: {app: silo}, ports: [{port: 80, targetPort: 5432}]}\n`

const cronJob = (name: string): string =>
  `apiVersion: batch/v1\nkind: CronJob\nmetadata: {name: ${name}, namespace: mill}\nspec: {schedule: "0 3 * * *", jobTemplate: {spec: {template: {spec: {containers: [{name: main, image: job}]}}}}}\n`

async function compiledMill(lines: string, more: Readonly<Record<string, string>> = {}) {
  const mill = repositoryWith({
    'apps/grinder.yaml': deployment('mill/grinder'),
    'apps/hopper.yaml': deployment('mill/hopper'),
    'apps/silo.yaml': deployment('mill/silo', { container: 'ports: [{containerPort: 5432}]' }),
    'apps/db.yaml': service,
    'portolan-access.txt': `namespace mill\n${lines}\n`,
    ...more,
  })
  expect(await mill.prepare('policy', 'compile', '.')).toMatchObject({ code: 0 })
  return mill
}

test.each(['mill/db:80', 'mill/silo:80'])('a guarantee about %s refuses the call to that Service', async (server) => {
  const mill = await compiledMill('allow mill/grinder -> mill/silo:5432')
  mill.write('portolan-decisions.txt', `format 3\nnever mill/hopper -> ${server}\n`)
  expect((await mill.run('policy', 'compile', '.')).code).toBe(0)
  const before = mill.tree()
  expect(await mill.run('policy', 'allow', 'mill/hopper', server, '.')).toMatchObject({
    code: 2,
    err: expect.stringContaining('write mill/silo:5432 in that guarantee'),
  })
  expect(mill.tree()).toEqual(before)

  mill.write('portolan-decisions.txt', `format 3\nnever mill/grinder -> ${server}\n`)
  expect(await mill.run('policy', 'compile', '.')).toMatchObject({
    code: 1,
    out: expect.stringContaining('The guarantee at'),
  })
  expect((await mill.run('policy', 'print', '.')).code).toBe(1)
})

test('the denial of the internet has one verdict beside a line for every address', async () => {
  const mill = await compiledMill('allow 0.0.0.0/0 -> mill/silo:5432 | by=adopted')
  expect((await mill.run('policy', 'block', 'internet', 'mill/silo', '.')).code).toBe(0)
  expect(await mill.run('policy', 'compile', '.', '--check')).toMatchObject({ code: 0 })
})

test('allow names the workloads that get the same rules', async () => {
  const jobs = { 'apps/sweep.yaml': cronJob('sweep'), 'apps/weigh.yaml': cronJob('weigh') }
  const mill = await compiledMill('allow mill/grinder -> mill/silo:5432', jobs)
  const { out } = await mill.run('policy', 'allow', 'mill/sweep', 'mill/silo:5432', '.')
  expect(out).toContain('The rules for mill/sweep also apply to mill/weigh')
})

test.each([
  ['a part of its range', 'allow mill/grinder -> 10.30.0.0/28:443 | by=id', 'mill/grinder -> 10.30.0.12/30:443', 1],
  ['another range', 'allow mill/grinder -> 10.30.0.0/28:443 | by=id', 'mill/grinder -> 10.30.1.0/30:443', 0],
  ['a client whose egress is closed', 'allow * -> mill/silo:5432 | by=id only=ingress', 'mill/hopper -> mill/silo', 0],
])('a reviewed line is tested against a later guarantee about %s', async (_what, line, guarantee, code) => {
  const mill = await compiledMill(`${line}\nallow mill/hopper -> mill/grinder:8080`)
  mill.write('portolan-decisions.txt', `format 3\nnever ${guarantee}\n`)
  expect(await mill.run('policy', 'compile', '.')).toMatchObject({ code })
  expect(await mill.run('policy', 'print', '.')).toMatchObject({ code })
})
