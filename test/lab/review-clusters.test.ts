/** `policy review` and the other commands in a repository that deploys two clusters. */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { load } from 'js-yaml'
import { describe, expect, onTestFinished, test } from 'vitest'
import { callTool } from '../../src/cli/mcp/call-tool'
import { tools } from '../../src/cli/mcp/tools'
import { checkRepository } from '../../src/sources/repository/check-repository'
import { openBroker } from '../broker/running-broker'
import { pageWithChart, playPage } from '../docs/play-page'
import { policiesOfApply } from '../support/printed-stream'
import { runsEveryVariant, variants } from '../support/variants'
import { describeLab } from './describe-lab'
import { useRenderTools } from './repository-fixtures'
import { clusterNames, layouts, recordOf, twoClusters } from './two-clusters'

const openEgress = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: debug, namespace: mail}
spec: {podSelector: {}, policyTypes: [Egress], egress: [{}]}
`

async function closedProduction(layout?: string) {
  const company = twoClusters(layout)
  await company.close('production')
  company.commit()
  return company
}

describeLab('a repository with two clusters', () => {
  useRenderTools()

  test('the examples of the guide match the output of their commands', async () => {
    const text = readFileSync(pageWithChart, 'utf8')
    const played = await playPage(text)
    if (process.env.PORTOLAN_UPDATE_CASES === '1') writeFileSync(pageWithChart, played)
    else expect(played).toBe(text)
  })

  test.each([
    ['Argo CD', 'Argo CD', ''],
    ['Flux with suffixes and a kustomization', 'Flux', '-production'],
  ])(
    '%s: the deny policies of a guarantee go to one cluster, and follow its exceptions',
    async (layout, tool, suffix) => {
      const { read, write, daily, review, commit } = await closedProduction(layout)
      write('production.yaml', read('production.yaml').replaceAll('calico/node:v3.29.1', 'calico/node:v3.32.1'))
      const guarantee = `mail${suffix}/* -> tickets${suffix}/db`
      const enforced = await daily('production', '--enforce', guarantee)
      expect(enforced, enforced.err).toMatchObject({ apply: { denyPolicies: { commands: [], deployers: [{ tool }] } } })
      expect((await daily('staging')).summary.denyPolicies).toEqual([])
      commit()

      const exception = `mail${suffix}/sender -> tickets${suffix}/db:80`
      const excepted = await daily('production', '--never', guarantee, '--except', exception)
      expect(excepted, excepted.err).toMatchObject({
        summary: { denyPolicies: [{ match: 'current', isWritten: true }] },
      })
      expect((await daily('production', '--remove', guarantee)).summary.denyPolicies).toEqual([])
      const { code, items } = await review('./repo/clusters/production --base ./base/clusters/production')
      expect([code, items.map((item) => item.code)]).toEqual([1, ['deny-policy-removed']])
    },
  )

  test('the record of the other cluster is refused', async () => {
    const { review } = twoClusters('Flux with suffixes and a kustomization')
    const { code, err } = await review(`./repo/clusters/staging -A --start all --allow usual ${recordOf('production')}`)
    expect([code, err]).toEqual([2, expect.stringMatching(/It is the cluster of \S*policies\/production/)])
  })

  const closedLayouts = runsEveryVariant
    ? Object.keys(layouts)
    : ['Argo CD with a kustomization', 'Argo CD without a root', 'Flux with suffixes']
  test.each(closedLayouts)('%s: both clusters close, and neither changes the other', async (layout) => {
    const { close, daily, review, run } = twoClusters(layout)
    expect(await close('staging')).toMatchObject({
      err: '',
      status: 'ready',
      apply: { enforce: [], endTrial: expect.any(String) },
    })
    const change = await review(`./repo --base ./base ${recordOf('staging')}`)
    expect(change).toMatchObject({ code: 0, clusters: [{ change: 'none' }, { change: 'edited', status: 'ready' }] })
    expect(change.summary.closed).toHaveLength(3)

    const staging = await daily('staging')
    expect(await close('production')).toMatchObject({ err: '', status: 'ready' })
    expect(await daily('staging')).toEqual(staging)
    for (const cluster of clusterNames) {
      const { status, namespaces } = await daily(cluster)
      expect([status, namespaces.flatMap(({ deployment }) => deployment.separate ?? [])]).toEqual(['ready', []])
      // Only staging calls this mail server.
      const client = `${layout.startsWith('Flux') ? `mail-${cluster}` : 'mail'}/deploy/sender`
      const { code } = await run(`policy eval ${client} 10.70.0.5:25 --from ./repo/clusters/${cluster}`)
      expect(code).toBe(cluster === 'staging' ? 0 : 1)
    }
  })

  test.each(variants(1, ['Argo CD', 'Flux with suffixes']))(
    '%s: production gets the answers of staging',
    async (layout) => {
      const { close, daily, path } = twoClusters(layout)
      await close('staging')
      const like = (...more: string[]) => daily('production', '--like', path('repo/clusters/staging'), ...more)
      const { questions, items } = await like('--start', 'all')
      const titlesOf = (topic: string): string[] =>
        questions
          .filter((question) => question.topic === topic)
          .flatMap((question) => question.items)
          .map((id) => items.find((item) => item.id === id).title.replaceAll('-production', ''))
      expect([questions[0].topic, ...['unexplained', 'like', 'elsewhere'].map(titlesOf)]).toEqual([
        'unexplained',
        ['front/kiosk → tickets/db:5432'],
        ['tickets/api → mail/sender:8080', 'tickets/api → pay.example.com:443'],
        ['mail/sender → tickets/api:8080'],
      ])
      const staging = await daily('staging')
      const offered = questions.filter(({ topic }) => topic === 'elsewhere').flatMap(({ choices }) => choices[0].args)
      expect(await like('--start', 'all', '--allow', 'usual', ...offered)).toMatchObject({ err: '' })
      expect(await daily('staging')).toEqual(staging)
    },
  )

  test('--like is suggested once the other cluster has been reviewed, and refuses the root', async () => {
    const { close, daily, run, path } = twoClusters()
    const print = async () =>
      (await run(`policy review ./repo/clusters/production -A --start all ${recordOf('production')}`)).out
    expect(await print()).not.toContain('--like')
    await close('staging', { savesDeployers: false })
    expect((await print()).replaceAll(/\s+/g, ' ')).toMatch(/--like \S+policies\/staging/)
    expect((await daily('production', '--like', path('repo'))).err).toContain('has 2 clusters')
  })

  describe('the policies of a cluster', () => {
    test('stay with it before anything deploys them, and get one Application', async () => {
      const { close, daily } = twoClusters()
      const production = await daily('production', '--start', 'all')
      const { deployer } = await close('staging', { savesDeployers: false })
      expect(await daily('production', '--start', 'all')).toEqual(production)
      expect((await daily('staging')).status).toBe('ready')
      expect(load(deployer.text).spec).toEqual({
        project: 'default',
        source: {
          repoURL: 'https://git.example.com/museum/deploy.git',
          targetRevision: 'main',
          path: 'policies/staging',
          directory: { recurse: true },
        },
        destination: { server: 'https://kubernetes.default.svc' },
        syncPolicy: { automated: { prune: true, selfHeal: true } },
      })
    })

    test('count as deleted if a change drops their deployer', async () => {
      const { review, write } = await closedProduction('Flux with suffixes')
      const resources = ['flux-system', 'namespaces.yaml', 'front.yaml', 'tickets.yaml', 'mail.yaml']
      write('repo/clusters/production/kustomization.yaml', JSON.stringify({ resources }))
      const { code, clusters } = await review(`./repo --base ./base ${recordOf('production')}`)
      expect([code, clusters]).toMatchObject([1, [{ change: 'edited', status: 'not-ready' }, { change: 'none' }]])
    })
  })

  test('the trial of the printed steps covers every started namespace', async () => {
    const { close } = twoClusters()
    const { watch } = (await close('staging')).apply
    expect(watch).toEqual([expect.stringMatching(/^portolan policy apply .* --trial 7d/)])
    const namespaces = (await policiesOfApply(watch[0])).map(({ metadata }) => metadata.namespace)
    expect(new Set(namespaces)).toEqual(new Set(['front', 'mail', 'tickets']))
  })

  test('policy print gives the policies of one cluster, and lists the clusters of a directory with several', async () => {
    const { close, run, path } = twoClusters()
    await close('staging')
    const sourcesOf = async (cluster: string) =>
      (await run(`policy print ./repo/policies/${cluster}`)).out.match(/(?<=^# Source: ).*/gm) ?? []
    const staging = await sourcesOf('staging')
    for (const name of ['front', 'mail', 'tickets'])
      expect(staging).toContainEqual(expect.stringContaining(`zz-${name}.default-deny-ingress`))
    expect((await sourcesOf('production')).filter((file) => file.includes('staging'))).toEqual([])
    expect(await run('policy print ./repo')).toMatchObject({
      code: 2,
      out: '',
      err: expect.stringContaining(`\n  ${path('repo/policies/production')}\n`),
    })
  })

  test('the removal of an open rule in a base is not offered, and the advice names the whole rule', async () => {
    const { daily } = twoClusters()
    const { id, choices } = (await daily('staging', '--start', 'all')).items.find(({ code }) => code === 'rule-open')
    expect(choices.map(({ verb }) => verb)).toEqual(['allow'])
    expect((await daily('staging', '--start', 'all', '--remove', id)).err).toContain('the whole rule spec.ingress[0] ')
  })

  describe('the directory of a cluster', () => {
    const directory = './repo/clusters/production'

    test('is the same for every command, while an overlay of the other is broken', async () => {
      const { review, run, daily, write, path } = await closedProduction()
      write('repo/apps/tickets/overlays/staging/kustomization.yaml', 'resources: [../../base, absent.yaml]\n')
      expect((await run(`policy review ${directory}`)).out).toContain('3 of 3 namespaces')
      expect(await review(`${directory} --base ./base/clusters/production`)).toMatchObject({ code: 0, findings: [] })
      expect((await daily('production')).status).toBe('ready')
      const evaluation = `policy eval front/deploy/kiosk 9.9.9.9:443 --from ./production.yaml --from ${directory}`
      expect((await run(evaluation)).code).toBe(1)
      expect(await run(`check ${directory}`)).toMatchObject({ code: 0, out: expect.stringContaining('4 workloads') })
      expect((await run(`check ${directory} --base ./base/clusters/production`)).code).toBe(0)
      expect(JSON.stringify(await checkRepository(path(directory)))).not.toMatch(/staging|not in the repository/)
      const { text } = await callTool(tools.check, {}, { from: [path(directory)] })
      expect([text.includes('4 workloads'), /staging|not in the repository/.test(text)], text).toEqual([true, false])
    })

    test("is the same for MCP's policy_review, also if it has a directory for the namespace", async () => {
      const { path, write, read } = await closedProduction()
      const broker = await openBroker({ now: new Date().toISOString().slice(0, 19) })
      onTestFinished(() => broker.stop())
      write('repo/apps/tickets/overlays/staging/kustomization.yaml', 'resources: [../../base, absent.yaml]\n')
      write('repo/policies/production/portolan-decisions.txt', 'deny front/kiosk -> tickets/api\n')
      const flags = { policies: path(directory), from: [path('production.yaml')], broker: broker.url }
      const review = async () => (await callTool(tools.policy_review, { namespace: 'front' }, flags)).text
      const violation = /guarantee is violated.*policies\/production\/front\/front.kiosk/s
      expect(await review()).toMatch(violation)
      write('repo/clusters/production/front/application.yaml', read('repo/clusters/production/front.yaml'))
      rmSync(path('repo/clusters/production/front.yaml'))
      write(
        'repo/bootstrap/production.yaml',
        read('repo/bootstrap/production.yaml').replace(/( +)path: .*/, '$&\n$1directory: {recurse: true}'),
      )
      expect(await review()).toMatch(violation)
    })

    test('has nothing of the other, also if the two have no workload in common and no root', async () => {
      const { commit, path, review, read, write } = twoClusters('Argo CD without a root')
      const unshared = ['staging/tickets.yaml', 'staging/mail.yaml', 'production/front.yaml']
      for (const file of unshared) rmSync(path(`repo/clusters/${file}`))
      for (const overlay of ['front/overlays/production', 'tickets/overlays/staging'])
        rmSync(path(`repo/apps/${overlay}`), { recursive: true })
      rmSync(path('base'), { recursive: true })
      commit()
      const file = 'repo/apps/front/base/kiosk.yaml'
      const closed =
        '{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: out}, spec: {podSelector: {}, policyTypes: [Egress]}}'
      write(file, `${read(file)}---\n${closed}\n`)
      const statusOf = async (cluster: string) =>
        (await review(`./repo/clusters/${cluster} --base ./base/clusters/${cluster}`)).status
      expect([await statusOf('production'), await statusOf('staging')]).toEqual(['ready', 'not-ready'])
    })

    test('stores a guarantee, which holds there and for its folders, and not in the other cluster', async () => {
      const { review, daily, read } = await closedProduction()
      expect(await daily('production', '--never', '* -> tickets/db:22')).toMatchObject({ code: 0, status: 'ready' })
      expect(read('repo/policies/production/portolan-decisions.txt')).toContain('tickets/db:22')
      const overlay = await review(`./repo/policies/production/tickets ${recordOf('production')}`)
      expect(overlay.summary.patterns.guarantees).toHaveLength(1)
      expect((await daily('staging')).summary.patterns.guarantees).toEqual([])
    })

    test('allows and blocks at both ends', async () => {
      const { run } = await closedProduction()
      const works = async (): Promise<boolean> =>
        (await run(`policy eval mail/deploy/sender tickets/deploy/api:8080 --from ${directory}`)).code === 0
      expect((await run(`policy allow mail/sender tickets/api:8080 ${directory}`)).code).toBe(0)
      expect([await works(), (await run(`policy compile ${directory} --check`)).code]).toEqual([true, 0])
      expect((await run(`policy block mail/sender tickets/api ${directory}`)).code).toBe(0)
      expect([await works(), (await run(`policy compile ${directory} --check`)).code]).toEqual([false, 0])
    })

    test('gives policy eval the guarantees that it includes', async () => {
      const { run, write } = await closedProduction()
      write('repo/apps/front/base/portolan-decisions.txt', 'deny front/kiosk -> 9.9.9.9\n')
      await run('policy init ./repo/policies/production --include ./repo/apps/front/base')
      for (const from of [directory, './production.yaml --from ./repo/policies/production'])
        expect((await run(`policy eval front/deploy/kiosk 9.9.9.9:443 --from ${from}`)).out).toMatch(/on purpose/i)
    })
  })

  describe('the root', () => {
    test('takes no decision without the objects of one cluster', async () => {
      const { review } = twoClusters()
      expect(await review('./repo', '--never', 'mail/* -> tickets/*')).toMatchObject({
        code: 2,
        err: expect.stringContaining('name the directory of one'),
      })
    })

    test('has a first look with a command for each cluster, and the worst status', async () => {
      const { review, run, write } = twoClusters()
      write('repo/policies/staging/portolan-decisions.txt', 'deny front/* -> tickets/db:5432\n')
      const { code, clusters } = await review('./repo')
      const codes: number[] = []
      for (const { command } of clusters) codes.push((await run(command.replace('portolan ', ''))).code)
      expect([code, codes]).toEqual([1, [3, 1]])
    })

    test.each([
      ['without a record', '', 'none'],
      ['with the record of the other', ` ${recordOf('staging')}`, 'covered'],
    ])('fails a change that opens one cluster, %s', async (_, input, record) => {
      const { review, write } = await closedProduction('Argo CD with other names in each cluster')
      write('repo/policies/production/mail/debug.yaml', openEgress)
      expect(await review(`./repo --base ./base${input}`)).toMatchObject({
        code: 1,
        clusters: [
          { change: 'edited', status: 'not-ready', record: 'none' },
          { change: 'none', record },
        ],
      })
    })

    test('reports a change to a base for both clusters', async () => {
      const { run, read, write } = twoClusters()
      const file = 'repo/apps/tickets/base/networkpolicy.yaml'
      write(file, read(file).replace('5432', '5433'))
      const { code, out } = await run(`policy review ./repo --base ./base ${recordOf('staging')}`)
      expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([
        1,
        expect.stringMatching(/production is NOT READY.*staging is NOT READY/),
      ])
      write('staging.yaml', read('staging.yaml').replace(/.*5d0c2f0e.*\n/, ''))
      const piped = await run('policy review ./repo --base ./base --from ./staging.yaml --flows -')
      expect(piped).toMatchObject({ code: 2, err: expect.stringContaining('only once') })
    })

    test('is not affected by a broken overlay that nothing deploys', async () => {
      const { run, write } = twoClusters()
      write('repo/apps/tickets/overlays/dev/kustomization.yaml', 'resources: [../../base, absent.yaml]\n')
      expect((await run('policy eval tickets/deploy/api tickets/svc/db --from ./repo')).code).toBe(0)
    })

    test('accounts for a patch through the objects that it changes', async () => {
      const { review, read, write, commit } = twoClusters()
      const overlay = 'repo/apps/front/overlays/staging'
      const patch = 'apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: kiosk}\nspec: {replicas: 2}\n'
      write(`${overlay}/kustomization.yaml`, `${read(`${overlay}/kustomization.yaml`)}patches: [{path: size.yaml}]\n`)
      write(`${overlay}/size.yaml`, patch)
      commit()
      write(`${overlay}/size.yaml`, patch.replace('2', '3'))
      expect(await review('./repo --base ./base')).toMatchObject({
        code: 0,
        account: [
          { file: 'apps/front/overlays/staging/size.yaml', cause: 'rendered' },
          { object: 'Deployment front/kiosk', cause: 'object' },
        ],
      })
    })

    test('renders a chart at its top under one name on both sides', async () => {
      const { run, path } = twoClusters()
      for (const side of ['one', 'two']) cpSync(path('repo/charts/mail'), path(side), { recursive: true })
      const { code, out } = await run('policy review ./two --base ./one')
      expect([code, out]).toEqual([0, expect.stringContaining('affects no access')])
    })

    test('names a cluster that the change adds', async () => {
      const { review, path } = twoClusters()
      for (const name of ['clusters/staging', 'policies/staging', 'bootstrap/staging.yaml'])
        rmSync(path(`base/${name}`), { recursive: true })
      const { err, clusters } = await review(`./repo --base ./base ${recordOf('production')}`)
      expect([err, clusters]).toMatchObject(['', [{ record: 'covered' }, { change: 'added' }]])
    })
  })
})
