/** The daily work with an access file needs no flows: start one, undo a line, and add, rename, move or delete a workload or a namespace. */

import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { closedSource } from '../support/closed-source'
import { app, defaultDeny, deployment, egressOf, ingressOf, policy, repositoryWith } from '../support/handwritten-mill'
import { allows, parsePolicies } from '../support/plain-network-policy'

const served = { container: 'ports: [{containerPort: 5432}]' }
const siloService =
  'apiVersion: v1\nkind: Service\nmetadata: {name: silo, namespace: store}\nspec: {selector: {app: silo}, ports: [{port: 5432}]}\n'
const callsSilo = { container: 'env: [{name: DB_ADDR, value: "silo.store:5432"}]' }

const apps = {
  'apps/mill/grinder.yaml': deployment('mill/grinder'),
  'apps/mill/hopper.yaml': deployment('mill/hopper'),
  'apps/store/silo.yaml': deployment('store/silo', served),
}

type Repository = ReturnType<typeof repositoryWith>

/** Two closed namespaces, and one allowed connection. */
async function closedMill(more: Readonly<Record<string, string>> = {}): Promise<Repository> {
  const line = 'allow mill/grinder -> store/silo:5432 | by=bulk date=2027-01-05'
  const mill = repositoryWith({
    ...apps,
    ...more,
    'policies/mill/portolan-access.txt': `namespace mill\n${line}\n`,
    'policies/store/portolan-access.txt': `namespace store\n${line}\n`,
  })
  expect(await mill.prepare('policy', 'compile', '.')).toMatchObject({ code: 0 })
  // A review that has a record writes the evidence into the comment of a rule.
  for (const [path, text] of Object.entries(mill.tree()))
    mill.write(path, text.replace(/(store\/silo:5432) \[review/, '$1: 4 connections on 2027-01-05 [review'))
  mill.merge()
  return mill
}

function works(mill: Repository, client: string, server: string, port = 5432): boolean {
  const texts = Object.entries(mill.tree()).flatMap(([path, text]) =>
    text.includes('NetworkPolicy') && path.endsWith('.yaml') ? text : [],
  )
  const podOf = (id: string) => {
    const [namespace, name] = id.split('/')
    return { namespace, kind: 'Deployment', name, labels: { app: name }, port }
  }
  return allows(parsePolicies(texts), podOf(client), podOf(server), port)
}

const checkChange = (mill: Repository) => mill.run('policy', 'review', '.', '-A', '--base', '../base')

/** Runs the printed command that has these words. */
async function runPrinted(mill: Repository, out: string, words: string) {
  const command = out.split('\n').find((line) => line.trim().startsWith('portolan ') && line.includes(words))
  expect(command, out).toBeDefined()
  const result = await mill.run(...command.trim().replaceAll("'", '').split(' ').slice(1))
  expect(result).toMatchObject({ code: 0, err: '' })
  return result
}

describe('a new access file', () => {
  test('compiles as the README shows it', async () => {
    const readme = readFileSync(new URL('../../README.md', import.meta.url), 'utf8')
    const [, lines] = /^```\w*\n((?:[^`\n].*\n|\n)*?allow shop\/web[^`]*)```/m.exec(readme)
    const ports = { web: 80, api: 8080, db: 5432 }
    const manifests = Object.entries(ports).map(([name, port]) =>
      deployment(`shop/${name}`, { container: `ports: [{containerPort: ${port}}]` }),
    )
    const shop = repositoryWith({ 'apps.yaml': manifests.join('---\n'), 'policies/portolan-access.txt': lines })
    expect(await shop.run('policy', 'compile', '.')).toMatchObject({ code: 0 })
    expect([works(shop, 'shop/web', 'shop/api', 8080), works(shop, 'shop/api', 'shop/db')]).toEqual([true, true])
    expect(works(shop, 'shop/web', 'shop/db')).toBe(false)
  })

  test('needs only namespace and allow lines, and gets the policies of all its namespaces beside it', async () => {
    const lines = 'namespace mill\nnamespace store\nallow mill/grinder -> store/silo:5432\n'
    const mill = repositoryWith({ ...apps, 'net/portolan-access.txt': lines })
    expect(await mill.run('policy', 'compile', '.')).toMatchObject({
      code: 0,
      out: expect.stringContaining('No cluster was read'),
    })
    expect(mill.read('net/portolan-access.txt')).toMatch(
      /^format 3\nplatform \|.*dns=kube-system.*^workload store\/silo/ms,
    )
    expect(Object.keys(mill.tree()).filter((path) => !/^(?:apps|net)\//.test(path))).toEqual(['portolan-cluster.txt'])
    expect([works(mill, 'mill/grinder', 'store/silo'), works(mill, 'mill/hopper', 'store/silo')]).toEqual([true, false])
  })

  test('is not applied to a cluster whose DNS is elsewhere than it has assumed', async () => {
    const selector = '{dns.operator.openshift.io/daemonset-dns: default}'
    const mill = repositoryWith({
      ...apps,
      'net/portolan-access.txt': 'namespace mill\nallow mill/grinder -> mill/hopper:8080\n',
      '../cluster.yaml': [
        ...Object.values(apps),
        `apiVersion: v1\nkind: Service\nmetadata: {name: dns-default, namespace: openshift-dns}\nspec: {clusterIP: 172.30.0.10, selector: ${selector}, ports: [{name: udp, port: 53, targetPort: 5353, protocol: UDP}, {name: tcp, port: 53, targetPort: 5353}]}\n`,
        `apiVersion: v1\nkind: Pod\nmetadata: {name: dns, namespace: openshift-dns, labels: ${selector}}\nspec: {containers: [{name: dns, image: dns}]}\nstatus: {phase: Running, podIP: 10.128.0.4}\n`,
      ].join('---\n'),
    })
    const apply = () => mill.run('policy', 'apply', '.', '--dry-run', '--from', '../cluster.yaml')
    expect((await mill.run('policy', 'compile', '.')).code).toBe(0)
    const refused = await apply()
    expect(refused).toMatchObject({ code: 2, err: expect.stringContaining('To renew that line') })
    mill.write('net/portolan-access.txt', mill.read('net/portolan-access.txt').replace(/^platform.*/m, ''))
    expect((await mill.run('policy', 'compile', '.', '--from', '../cluster.yaml')).code).toBe(0)
    expect(await apply()).toMatchObject({ code: 1, out: expect.stringContaining('DIFFERS') })
    expect(mill.read('net/zz-mill.default-deny-egress.networkpolicy.yaml')).toMatch(/openshift-dns.*5353/s)
  })

  test('without a namespace line is refused', async () => {
    const mill = repositoryWith({ ...apps, 'portolan-access.txt': 'allow mill/grinder -> store/silo:5432\n' })
    expect(await mill.run('policy', 'compile', '.')).toMatchObject({
      code: 2,
      err: expect.stringContaining('"namespace shop"'),
    })
  })
})

describe('policy remove', () => {
  test.each([
    ['allow', 'store/silo:5432'],
    ['block', 'store/silo:5432'],
    ['block', 'store/silo'],
  ])('restores the former bytes after policy %s mill/hopper %s', async (verb, server) => {
    const mill = await closedMill()
    const tree = mill.tree()
    await mill.run('policy', verb, 'mill/hopper', server, '.')
    expect(mill.tree()).not.toEqual(tree)
    expect(await mill.run('policy', 'remove', 'mill/hopper', server, '.')).toMatchObject({ code: 0 })
    // The removal of an allowed connection is remembered.
    const left = Object.entries(mill.tree()).map(([path, text]) => [
      path,
      verb === 'allow' ? text.replace(/^ask .* removed=.*\n/m, '') : text,
    ])
    expect(Object.fromEntries(left)).toEqual(tree)
  })

  test('keeps a reviewed connection from being taken in bulk again', async () => {
    const shop = await closedSource()
    expect((await shop.run('policy', 'remove', 'shop/mail', 'shop/api:8080', './policies')).code).toBe(0)
    await shop.review('--allow', 'usual')
    expect(await shop.works('shop/mail', 'shop/api:8080')).toBe(false)
  })

  test('exits with status 1 if a wider line still allows the connection', async () => {
    const mill = await closedMill()
    await mill.run('policy', 'allow', 'mill/*', 'store/silo:5432', '.')
    const result = await mill.run('policy', 'remove', 'mill/grinder', 'store/silo:5432', '.')
    expect(result).toMatchObject({ code: 1, out: expect.stringContaining('still works') })
  })

  test('takes one workload out of a line with several', async () => {
    const mill = await closedMill()
    const path = 'policies/mill/portolan-access.txt'
    mill.write(path, `${mill.read(path)}allow mill/grinder or mill/hopper -> 198.51.100.0/24:443\n`)
    await mill.run('policy', 'compile', '.')
    expect((await mill.run('policy', 'remove', '--workload', 'mill/grinder', '.')).code).toBe(0)
    expect(mill.lines(path)).toEqual(['allow mill/hopper -> 198.51.100.0/24:443'])
  })

  test('refuses an unknown workload, and an uncompiled edit', async () => {
    const mill = await closedMill()
    const removing = (name: string) => mill.run('policy', 'remove', '--workload', name, '.')
    expect(await removing('mill/grindr')).toMatchObject({ code: 2, err: expect.stringContaining('mill/grinder') })
    const path = 'policies/mill/portolan-access.txt'
    mill.write(path, `${mill.read(path)}allow mill/* -> internet:443\n`)
    expect(await removing('mill/grinder')).toMatchObject({ code: 2, err: expect.stringContaining('policy compile') })
  })
})

describe('a pull request', () => {
  test.each([
    { change: 'renames a client', former: 'mill/grinder', next: 'mill/crusher', call: ['mill/crusher', 'store/silo'] },
    { change: 'moves a client', former: 'mill/grinder', next: 'store/grinder', call: ['store/grinder', 'store/silo'] },
    {
      change: 'renames the only workload of a directory',
      former: 'store/silo',
      next: 'store/bin',
      call: ['mill/grinder', 'store/bin'],
    },
  ])('that $change gets one command, and a later one for the old rules', async ({ former, next, call }) => {
    const mill = await closedMill()
    mill.remove(`apps/${former}.yaml`)
    mill.write(`apps/${next}.yaml`, deployment(next, served))
    const failed = await checkChange(mill)
    expect(failed).toMatchObject({ code: 1, out: expect.stringContaining(`Deployment ${former}`) })
    await runPrinted(mill, failed.out, '--rename')
    expect([works(mill, call[0], call[1]), works(mill, 'mill/grinder', 'store/silo')]).toEqual([true, true])
    const passed = await checkChange(mill)
    expect(passed).toMatchObject({ code: 0 })
    expect(passed.out.replaceAll(/\s+/g, ' ')).toContain('1 client-server pair keeps its access under a new name.')
    expect(passed.out).not.toMatch(/(?:gains|loses)\s+access|pairs that can connect/)
    const plan = await mill.run('policy', 'apply', '.', '--dry-run', '--from', '../base', '-o', 'json')
    expect(JSON.parse(plan.out)).toMatchObject({
      opens: { count: 1, listed: [{ client: call[0], server: call[1], ports: 'TCP 5432' }] },
      closes: { count: 0 },
    })

    mill.merge()
    await runPrinted(mill, passed.out, 'remove --workload')
    expect([works(mill, call[0], call[1]), works(mill, 'mill/grinder', 'store/silo')]).toEqual([true, false])
    expect(await checkChange(mill)).toMatchObject({ code: 0, out: expect.stringMatching(/^READY/) })
  })

  test.each([
    ['mill/hopper', 'store/silo:5432', 'store/silo', 'store/bin'],
    ['mill/grinder', 'mill/hopper:5432', 'mill/grinder', 'mill/crusher'],
  ])('that allows %s to call %s fails once a rename of %s is merged too', async (client, server, former, next) => {
    const mill = await closedMill()
    mill.write(`apps/${former}.yaml`, deployment(next, served))
    const renaming = await mill.run('policy', 'compile', '.', '--rename', `${former}=${next}`)
    expect(renaming).toMatchObject({ code: 0 })
    const check = () => mill.run('policy', 'compile', '.', '--check')
    expect(await check()).toMatchObject({ code: 0, out: expect.stringContaining(`remove --workload ${former}`) })
    mill.merge()

    await mill.run('policy', 'allow', client, server, '.')
    const [failed, review] = [await check(), await mill.run('policy', 'review', '.', '-A')]
    for (const { code, out } of [failed, review, await checkChange(mill)])
      expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([1, expect.stringContaining(`was renamed to ${next}`)])
    await runPrinted(mill, failed.out, '--rename')
    const [from, to] = [client, server.split(':')[0]].map((end) => end.replace(former, next))
    expect([works(mill, from, to), (await check()).code]).toEqual([true, 0])
  })

  test('that renames a workload can take the old name back, and deny one of its connections', async () => {
    const mill = await closedMill()
    const rename = async (former: string, next: string): Promise<void> => {
      mill.write('apps/mill/grinder.yaml', deployment(next))
      expect(await mill.run('policy', 'compile', '.', '--rename', `${former}=${next}`)).toMatchObject({ code: 0 })
    }
    await rename('mill/grinder', 'mill/crusher')
    await rename('mill/crusher', 'mill/grinder')
    expect(
      mill.lines('policies/mill/portolan-access.txt', 'workload').filter((line) => line.includes('renamed=')),
    ).toEqual(['workload mill/crusher Deployment app=crusher | renamed=mill/grinder'])
    await mill.run('policy', 'block', 'mill/grinder', 'store/silo', '.')
    expect(await mill.run('policy', 'compile', '.', '--check')).toMatchObject({ code: 0 })
  })

  test('that moves a workload into an open namespace needs no line for a call that no policy limits', async () => {
    const mill = await closedMill()
    await mill.run('policy', 'allow', 'mill/grinder', '198.51.100.0/24:443', '.')
    mill.write('apps/mill/grinder.yaml', deployment('yard/grinder'))
    expect(await mill.run('policy', 'compile', '.', '--rename', 'mill/grinder=yard/grinder')).toMatchObject({ code: 0 })
  })

  test('that was merged without the manifest of a workload passes the check of the files, which names it', async () => {
    const mill = await closedMill()
    mill.remove('apps/mill/grinder.yaml')
    const checked = await mill.run('policy', 'compile', '.', '--check')
    expect(checked).toMatchObject({ code: 0, out: expect.stringContaining('no pod of mill/grinder') })
    expect((await mill.run('policy', 'review', '.', '-A')).out).toMatch(/^No match .*grinder/m)
  })

  test('that renames a workload passes on its denials', async () => {
    const mill = await closedMill()
    await mill.run('policy', 'block', 'mill/grinder', 'mill/hopper', '.')
    mill.write('apps/mill/grinder.yaml', deployment('mill/crusher'))
    expect((await mill.run('policy', 'compile', '.', '--rename', 'mill/grinder=mill/crusher')).code).toBe(0)
    expect(mill.read('policies/mill/portolan-access.txt')).toContain('deny mill/crusher -> mill/hopper')
  })

  test('that deletes a workload fails until one command has deleted its lines, rules and policies', async () => {
    const mill = await closedMill()
    mill.remove('apps/mill/grinder.yaml')
    const failed = await checkChange(mill)
    expect(failed).toMatchObject({ code: 1, out: expect.stringContaining('any pod with its labels') })
    await runPrinted(mill, failed.out, 'remove --workload')
    expect(JSON.stringify(mill.tree())).not.toContain('grinder')
    expect(await checkChange(mill)).toMatchObject({ code: 0, out: expect.stringMatching(/^READY/) })
  })

  test('that deletes a server with its Service and its lines is READY', async () => {
    const mill = await closedMill({
      'apps/store/service.yaml': siloService,
      'apps/store/bin.yaml': deployment('store/bin'),
    })
    for (const name of ['silo', 'service']) mill.remove(`apps/store/${name}.yaml`)
    expect(await mill.run('policy', 'remove', '--workload', 'store/silo', '.')).toMatchObject({ code: 0 })
    expect(await checkChange(mill)).toMatchObject({ code: 0, out: expect.stringMatching(/^READY/) })
  })

  describe('that adds a namespace after --start all', () => {
    async function withYard(): Promise<Repository> {
      const mill = await closedMill({ 'apps/store/service.yaml': siloService })
      const reviewed = await closedSource()
      const [started] = /^accept .*--start all.*$/m.exec(Object.values(reviewed.files()).join('\n'))
      const path = 'policies/mill/portolan-decisions.txt'
      mill.write(path, `${mill.read(path)}${started}\n`)
      await mill.run('policy', 'compile', '.')
      mill.merge()
      mill.write('apps/yard/crane.yaml', deployment('yard/crane', callsSilo))
      return mill
    }

    test('fails until its command has closed it, with the declared calls', async () => {
      const mill = await withYard()
      const failed = await checkChange(mill)
      expect(failed).toMatchObject({ code: 1, out: expect.stringContaining('namespace yard is open') })
      expect((await runPrinted(mill, failed.out, '--close yard')).out).toMatch(/policy apply \S+ -n yard --trial 7d/)
      expect([works(mill, 'yard/crane', 'store/silo'), works(mill, 'yard/stranger', 'yard/crane')]).toEqual([
        true,
        false,
      ])
      expect(mill.lines('yard/portolan-access.txt')).toEqual(['allow yard/crane -> store/silo:5432'])
      expect(await checkChange(mill)).toMatchObject({ code: 0, out: expect.stringMatching(/^READY/) })
    })

    test('passes if it accepts the namespace as open', async () => {
      const mill = await withYard()
      mill.write('apps/yard/crane.yaml', deployment('yard/crane'))
      const [, id] = /Leave it open.*?--allow ([\da-f]{8})/s.exec((await checkChange(mill)).out)
      await mill.run('policy', 'review', '.', '-A', '--base', '../base', '--allow', id, '--reason', 'a sandbox')
      expect((await checkChange(mill)).code).toBe(0)
    })
  })
})

describe('a rule whose other half is missing', () => {
  const halves = (container: string): Repository =>
    repositoryWith({
      'apps.yaml': [
        deployment('mill/sifter', { container }),
        deployment('mill/silo', served),
        siloService.replace('store', 'mill'),
      ].join('---\n'),
      'policies.yaml': [
        defaultDeny,
        policy('mill/sifter', egressOf('sifter', `{to: [${app('silo')}], ports: [{port: 5432}]}`)),
        policy('mill/silo', ingressOf('silo', `{from: [${app('sifter')}], ports: [{port: 9187}]}`)),
      ].join('---\n'),
    })

  test.each([
    ['lint', ['lint', '--from', '.']],
    ['the review without a record', ['review', '.', '-A']],
  ])('is named by %s, with the call and its setting', async (_, words) => {
    const mill = halves('env: [{name: DB_ADDR, value: "silo:5432"}]')
    const out = (await mill.run('policy', ...words)).out.replaceAll(/\s+/g, ' ')
    expect(out).toMatch(
      /sifter cannot call (?:Deployment )?\S*silo on port 5432, because the server's ingress lacks .{0,40}DB_ADDR/,
    )
    expect(out).toMatch(/on port 9187, because the client's egress lacks the other half of this rule\. No setting/)
  })

  test('is not named once both ends have it', async () => {
    const mill = halves('')
    mill.write('policies.yaml', mill.read('policies.yaml').replace('9187', '5432'))
    expect((await mill.run('policy', 'lint', '--from', '.')).out).not.toContain('half-missing')
  })
})
