/** `policy migrate` on the layouts that release 0.14.0 wrote, and the commands on the declared clusters that result. */

import { execFileSync } from 'node:child_process'
import { cpSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { type ClusterCase, clusterCase, remote } from '../support/cluster-cases'
import { runWords } from '../support/run-words'
import { variants } from '../support/variants'
import { describeLab } from './describe-lab'
import { useRenderTools } from './repository-fixtures'

const layouts = {
  overlays: {
    init: ['./policies/prod --manifests ./prod', './policies/staging --manifests ./staging'],
    deployed: ['prod', 'staging'],
  },
  teams: {
    init: ['./policies/prod --manifests ./*/prod', './policies/staging --manifests ./*/staging'],
    deployed: ['shop/prod', 'pay/prod', 'shop/staging', 'pay/staging'],
  },
  flux: {
    init: ['./policies/prod --manifests ./clusters/prod', './policies/staging --manifests ./clusters/staging'],
    deployed: ['apps/prod', 'apps/staging'],
  },
  argo: { init: ['./policies/prod --manifests ./clusters/prod'], deployed: ['portolan-policies/shop'] },
  chart: { init: ['./charts/shop/policies --manifests ./charts/shop'], deployed: ['charts/shop'] },
} as const
type Layout = keyof typeof layouts

/** The policies that the deployer of a directory gets, by its own tool. */
function render({ path, files }: ClusterCase, directory: string): readonly unknown[] {
  const own = Object.entries(files()).filter(([file]) => file.startsWith(`${directory}/`) && file.endsWith('.yaml'))
  const has = (name: string): boolean => own.some(([file]) => file === `${directory}/${name}`)
  const [tool = '', ...words] = has('Chart.yaml') ? ['helm', 'template'] : ['kubectl', 'kustomize']
  const text =
    has('Chart.yaml') || has('kustomization.yaml')
      ? execFileSync(tool, [...words, path(directory)], { encoding: 'utf8' })
      : own.map(([, one]) => one).join('\n---\n')
  return parseAllDocuments(text)
    .map((document) => document.toJS())
    .filter((object) => object?.kind === 'NetworkPolicy')
    .sort((a, b) => a.metadata.name.localeCompare(b.metadata.name))
}

async function declared(layout: Layout, init: readonly string[] = layouts[layout].init): Promise<ClusterCase> {
  const repository = clusterCase(`written-by-0.14/${layout}`)
  for (const words of init)
    expect(await repository.policy(`init ${words}`)).toMatchObject({
      code: 0,
      text: expect.stringContaining('policy migrate'),
    })
  return repository
}

async function migrated(layout: Layout): Promise<ClusterCase> {
  const repository = await declared(layout)
  const { code, text } = await repository.policy('migrate ./')
  expect(code, text).toBe(0)
  return repository
}

const linesOf = (files: Readonly<Record<string, string>>): ReadonlySet<string> =>
  new Set(
    Object.entries(files).flatMap(([path, text]) => (/(?:access|decisions)\.txt$/.test(path) ? text.split('\n') : [])),
  )

describeLab('policy migrate', () => {
  useRenderTools()

  test.each(Object.keys(layouts) as Layout[])(
    'keeps the policies of each deployer, and every line: %s',
    async (layout) => {
      const original = clusterCase(`written-by-0.14/${layout}`)
      const repository = await migrated(layout)
      for (const directory of layouts[layout].deployed) {
        expect(render(original, directory)).not.toEqual([])
        expect(render(repository, directory)).toEqual(render(original, directory))
      }
      expect(linesOf(repository.files())).toEqual(linesOf(original.files()))
      expect((await repository.policy('migrate ./')).text).toContain('Every file of Portolan is in')

      const [directory] = layouts[layout].init[0].split(' ')
      const before = repository.files()
      const { code, text } = await repository.policy(`allow shop/api shop/db:5432 ${directory}`)
      expect(code, text).toBe(0)
      expect(JSON.stringify(render(repository, layouts[layout].deployed[0]))).toContain('5432')
      const changed = Object.entries(repository.files()).flatMap(([path, one]) =>
        before[path] === one ? [] : `./${path}`,
      )
      expect(changed.filter((path) => !path.startsWith(`${directory}/`))).toEqual([])
      for (const command of ['compile ./', 'compile ./ --check']) {
        const compiled = await repository.policy(command)
        expect(compiled.code, compiled.text).toBe(0)
      }
    },
  )

  test.each(variants(2, Object.keys(layouts) as Layout[]))(
    'follows the commands that a refused write prints: %s',
    async (layout) => {
      const { policy, path } = clusterCase(`written-by-0.14/${layout}`)
      const [, , manifests = ''] = layouts[layout].init[0].replace('*', 'shop').split(' ')
      const { code, err } = await runWords(['policy', 'allow', 'shop/api', 'shop/db:5432', path(manifests)])
      expect(code).toBe(2)
      for (const command of err.match(/(?<=^ +portolan ).*/gm) ?? [])
        expect(await runWords(command.split(' ')), command).toMatchObject({ code: 0, err: '' })
      expect((await policy(`allow shop/api shop/db:5432 ${manifests}`)).code).toBe(0)
    },
  )

  test('is demanded before any other command, and writes nothing with --dry-run', async () => {
    const { policy, files } = await declared('overlays')
    const before = files()
    expect(await policy('compile ./policies/prod')).toMatchObject({
      code: 2,
      text: expect.stringContaining('policy migrate'),
    })
    expect((await policy('migrate ./ --dry-run')).text).toContain('prod → policies/prod/shop')
    expect(files()).toEqual(before)
  })

  test('refuses to leave the files of a cluster that is not declared', async () => {
    const { policy, files } = await declared('overlays', [layouts.overlays.init[0]])
    const before = files()
    expect(await policy('migrate ./')).toMatchObject({ code: 2, text: expect.stringContaining('--manifests staging') })
    expect(files()).toEqual(before)
  })

  test('finishes the work of a run that was killed before it deleted the old files', async () => {
    const repository = await declared('overlays')
    const before = repository.files()
    await repository.policy('migrate ./')
    const after = repository.files()
    for (const [path, text] of Object.entries(before)) if (!(path in after)) repository.write(path, text)
    expect((await repository.policy('migrate ./')).code).toBe(0)
    expect(repository.files()).toEqual(after)
  })

  test.each(variants(2, Object.keys(layouts) as Layout[]))('leaves no applied policy to change: %s', async (layout) => {
    const original = clusterCase(`written-by-0.14/${layout}`)
    const repository = await migrated(layout)
    expect(await repository.policy('compile ./')).toMatchObject({ code: 0 })
    const [directory] = layouts[layout].init[0].split(' ')
    const deployed = layouts[layout].deployed.filter((one) => !one.endsWith('staging'))
    const applied = deployed.flatMap((one) => render(original, one).map((policy) => JSON.stringify(policy)))
    const objects = repository.exportCluster('prod', applied)
    const { out, text } = await repository.policy(
      `apply ${directory} --dry-run --any-cluster --from ${objects} -o json`,
    )
    expect(JSON.parse(out), text).toMatchObject({ opens: { count: 0 }, closes: { count: 0 }, refusals: [], strays: [] })
  })

  test('leaves the policies of a recursive Application where they are, with the commands that a refusal prints', async () => {
    const repository = clusterCase('written-by-0.14/argo')
    const { policy, path, read, write, files } = repository
    const applications = 'clusters/prod/applications.yaml'
    write(
      applications,
      read(applications).replace('path: portolan-policies/shop', 'path: portolan-policies, directory: {recurse: true}'),
    )
    const before = files()
    const { code, err } = await runWords(['policy', 'allow', 'shop/api', 'shop/db:5432', path('clusters/prod')])
    expect(code).toBe(2)
    for (const command of err.match(/(?<=^ +portolan ).*/gm) ?? [])
      expect(await runWords(command.split(' ')), command).toMatchObject({ code: 0, err: '' })
    expect(files()).toEqual({ ...before, 'portolan-policies/portolan-cluster.txt': expect.any(String) })
    expect((await policy('allow shop/api shop/db:5432 ./clusters/prod')).code).toBe(0)
    expect(JSON.stringify(render(repository, 'portolan-policies'))).toContain('5432')
  })

  test('keeps the owner of the applied policies, and passes the review of its own pull request', async () => {
    const original = clusterCase('written-by-0.14/overlays')
    const repository = await migrated('overlays')
    const rendered = execFileSync('kubectl', ['kustomize', original.path('prod')], { encoding: 'utf8' })
    const objects = repository.exportCluster('prod', [rendered], `${remote}//prod`)
    const plan = await repository.policy(`apply ./policies/prod --dry-run --any-cluster --from ${objects} -o json`)
    expect(JSON.parse(plan.out)).toMatchObject({ status: 'ok', changes: [] })
    const { code, text } = await repository.policy(`review ./ --base ${original.path('')}`)
    expect(code, text).toBe(0)
  })
})

describeLab('a declared cluster of overlays', () => {
  useRenderTools()

  test.each(['./shop/prod', './policies/prod/pay'])(
    'gets both ends of a call between two teams with %s',
    async (directory) => {
      const repository = await migrated('teams')
      const staging = render(repository, 'pay/staging')
      expect((await repository.policy(`allow shop/web pay/db:5432 ${directory}`)).code).toBe(0)
      for (const team of ['shop', 'pay']) expect(JSON.stringify(render(repository, `${team}/prod`))).toContain('5432')
      expect(render(repository, 'pay/staging')).toEqual(staging)
      repository.write('policies/prod/pay/portolan-decisions.txt', 'format 3\nnever shop/* -> internet\n')
      rmSync(repository.path('.git'), { recursive: true })
      expect((await repository.policy(`allow shop/web 203.0.113.9:443 ${directory}`)).text).toContain(
        'shop/* -> internet',
      )
    },
  )

  test('refuses manifests with two versions of an object', async () => {
    const { policy, read, write } = await migrated('flux')
    const marker = 'policies/prod/portolan-cluster.txt'
    write(marker, `${read(marker)}manifests ../../clusters/staging\n`)
    await policy('allow shop/api shop/db:5432 ./policies/staging')
    expect(await policy('compile ./policies/prod')).toMatchObject({
      code: 2,
      text: expect.stringMatching(
        /both define .* Name the manifests of one cluster in policies\/prod\/portolan-cluster.txt:4/,
      ),
    })
  })

  test('gets a kustomization for a folder that its overlay lists, which commonLabels does not change', async () => {
    const repository = clusterCase('written-by-0.14/overlays')
    const { policy, write, path } = repository
    for (const name of ['prod', 'staging', 'base/portolan-access.txt']) rmSync(path(name), { recursive: true })
    write('prod/kustomization.yaml', 'resources: [../base]\n')
    expect((await policy('init ./policies/prod --manifests ./prod')).text).toContain('Add ../policies/prod/NAMESPACE')
    write('prod/kustomization.yaml', 'resources: [../base, ../policies/prod/shop]\n')
    const { code, text } = await policy('compile ./policies/prod --close shop')
    expect(code, text).toBe(0)
    const specs = (): unknown => render(repository, 'prod').map((one) => JSON.stringify(Object(one).spec.egress))
    const before = specs()
    expect(String(before)).toContain('kube-dns')
    write('prod/kustomization.yaml', `${repository.read('prod/kustomization.yaml')}commonLabels: {env: prod}\n`)
    expect(specs()).toEqual(before)
  })

  test('has the list of a generated kustomization restored by a compile', async () => {
    const repository = await migrated('overlays')
    const { policy, read, write, path, files } = repository
    await policy('allow shop/api shop/db:5432 ./policies/prod')
    const [list, name] = ['policies/prod/shop/kustomization.yaml', 'shop.db-deployment.networkpolicy.yaml']
    const [before, entry] = [files(), `  - ${name}\n`]
    expect(read(list)).toContain(entry)
    const mistakes = [
      () => write(list, read(list).replace(entry, '')),
      () => write(list, read(list).replace(entry, `<<<<<<< HEAD\n${entry}=======\n  - gone.yaml\n>>>>>>> main\n`)),
      () => rmSync(path(`policies/prod/shop/${name}`)),
    ]
    for (const make of mistakes) {
      make()
      expect((await policy('compile --check ./policies/prod')).code).not.toBe(0)
      const { code, text } = await policy('compile ./policies/prod')
      expect(code, text).toBe(0)
      expect(files()).toEqual(before)
    }
  })

  test("changes only its own entries in the user's kustomization", async () => {
    const { policy, read, write } = await migrated('overlays')
    const list = 'policies/prod/shop/kustomization.yaml'
    const own = `${read(list).replace(/^#.*/, '# Owned by the shop team')}commonAnnotations: {team: shop} # for billing\n`
    write(list, own)
    write('policies/prod/shop/draft.yaml', 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: draft}\n')
    expect(await policy('allow shop/api shop/db:5432 ./policies/prod')).toMatchObject({ code: 0 })
    expect(await policy('compile ./policies/prod')).toMatchObject({ code: 0 })
    expect(read(list)).not.toBe(own)
    expect(read(list).replace(/^ +- shop\.db-.*\n/m, '')).toBe(own)
  })

  test('can block a shared line for itself, and cannot remove it', async () => {
    const repository = await migrated('overlays')
    const { policy, files } = repository
    const before = files()
    for (const words of ['shop/web shop/api:8080', '--workload shop/web'])
      expect(await policy(`remove ${words} ./policies/prod`)).toMatchObject({
        code: 2,
        text: expect.stringContaining('base/portolan-access.txt:2'),
      })
    expect(files()).toEqual(before)
    expect((await policy('block shop/web shop/api:8080 ./policies/prod')).code).toBe(0)
    expect(JSON.stringify(render(repository, 'prod').map((one) => Object(one).spec))).not.toContain('8080')
    expect(JSON.stringify(render(repository, 'staging'))).toContain('8080')
    expect((await policy('review ./policies/prod -A')).text).not.toContain('NOT READY')
  })

  test('compiles a shared line that waits', async () => {
    const repository = await migrated('overlays')
    repository.write('base/portolan-access.txt', 'format 3\nwait shop/web -> shop/db:5432\n')
    const { code, text } = await repository.policy('compile ./')
    expect(code, text).toBe(0)
    expect(JSON.stringify(render(repository, 'prod'))).toContain('5432')
  })

  test('has its selectors restored by a compile, after its overlay has got commonLabels', async () => {
    const repository = await migrated('overlays')
    const { policy, read, write } = repository
    const dnsPeers = (): string =>
      JSON.stringify(render(repository, 'prod').map((one) => Object(one).spec.egress?.[0].to))
    write('prod/kustomization.yaml', `${read('prod/kustomization.yaml')}commonLabels: {env: prod}\n`)
    expect(dnsPeers()).toContain('"env"')
    expect((await policy('compile --check ./policies/prod')).code).not.toBe(0)
    const { code, text } = await policy('compile ./policies/prod')
    expect(code, text).toBe(0)
    expect(dnsPeers()).toContain('kube-dns')
    expect(dnsPeers()).not.toContain('"env"')
    expect(await policy('compile --check ./policies/prod')).toMatchObject({ code: 0 })
  })

  test('is judged alone in a change that touches only it', async () => {
    const { policy, path } = await migrated('flux')
    cpSync(path(''), path('../base'), { recursive: true })
    await policy('allow shop/api shop/db:5432 ./policies/prod')
    const { clusters } = JSON.parse((await policy('review ./ --base ./../base -o json')).out)
    expect(clusters.map(({ change }) => change)).toEqual(['edited', 'none'])
  })
})
