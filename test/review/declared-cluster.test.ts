/** A cluster is one directory with a marker. Every DIR of it gives the same result, and it knows its owner and its cluster. */
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { type ClusterCase, clusterCase, remote } from '../support/cluster-cases'
import { variants } from '../support/variants'

const marker = 'policies/portolan-cluster.txt'
const guarantee = 'format 3\nnever shop/* -> internet\n'

async function compiledPlain(): Promise<ClusterCase> {
  const repository = clusterCase('plain')
  expect(await repository.prepare('compile ./policies')).toMatchObject({ code: 0 })
  return repository
}

function manifestsOf({ files }: ClusterCase): readonly string[] {
  return Object.entries(files()).flatMap(([path, text]) => (path.endsWith('.yaml') ? text : []))
}

function addOpenPolicy({ path }: ClusterCase, directory: string): void {
  cpSync('test/review-files/clusters/same-namespace.yaml', path(`${directory}/same-namespace.yaml`))
}

describe('the marker', () => {
  test('comes with the first write, and --check does not demand it', async () => {
    const { read, path, policy, files } = await compiledPlain()
    expect(read(marker)).toContain(`format 1\nowner ${remote}//policies\nmanifests ..\n`)
    rmSync(path(marker))
    expect((await policy('compile --check ./policies')).code).toBe(0)
    expect(files()).not.toHaveProperty([marker])
  })

  test.each(['compile ./policies', 'allow shop/web shop/db:5432 ./policies'])(
    'is among the written files of %s, and only once',
    async (command) => {
      const { policy, path, read } = await compiledPlain()
      const text = read(marker)
      rmSync(path(marker))
      expect(JSON.parse((await policy(`${command} -o json`)).out).written).toContain(path(marker))
      expect(read(marker)).toBe(text)
      expect(JSON.parse((await policy(`${command} -o json`)).out).written).toEqual([])
    },
  )

  test('can have a byte order mark, CRLF, comments and spaces, and keeps them', async () => {
    const repository = await compiledPlain()
    const text = '\ufeff# production\r\n\r\n format 1 \r\nowner   ours # since May\r\nmanifests ..\\apps/'
    repository.write(marker, text)
    const objects = repository.exportCluster('prod', manifestsOf(repository))
    expect((await repository.policy(`allow shop/web shop/db:5432 ./policies --from ${objects}`)).code).toBe(0)
    expect(repository.read(marker)).toMatch(/manifests \.\.\\apps\/\r\nuid prod-kube-system\r\n$/)
  })

  test.each([
    ['manifest ../apps', ':2: manifest is not a keyword'],
    ['manifests ../aps', ':2: ../aps matches nothing'],
    ['manifests ../../elsewhere', ':2: ../../elsewhere is outside the repository'],
    ['manifests /apps', ':2: manifests needs a path that is relative'],
    ['owner', ':2: owner needs a value'],
    ['format 2', ':2: this release reads only format 1'],
    ['<<<<<<< HEAD', ':2: the file has a merge conflict'],
  ])('with the line "%s" is refused', async (line, message) => {
    const { write, policy } = clusterCase('plain')
    write(marker, `format 1\n${line}\n`)
    expect(await policy('compile ./policies')).toMatchObject({
      code: 2,
      text: expect.stringContaining(marker + message),
    })
  })

  test('cannot be inside another cluster, or share its owner', async () => {
    const { path, write, policy } = await compiledPlain()
    expect((await policy('init ./policies/shop')).text).toContain('policies is already the directory of a cluster')
    write('policies/shop/portolan-cluster.txt', 'format 1\n')
    for (const directory of ['./policies', './policies/shop'])
      expect((await policy(`compile ${directory}`)).text).toContain('is inside the cluster policies')
    rmSync(path('policies/shop/portolan-cluster.txt'))
    cpSync(path('policies'), path('staging'), { recursive: true })
    expect((await policy('compile ./staging')).text).toContain('have the same owner')
  })

  test('leaves no file of Portolan unread, unless the settings exclude it', async () => {
    const { write, policy } = await compiledPlain()
    write('docs/portolan-decisions.txt', guarantee)
    expect(await policy('compile --check ./policies')).toMatchObject({
      code: 2,
      text: expect.stringContaining('docs/portolan-decisions.txt belongs to no declared cluster'),
    })
    write('.portolan.yaml', 'exclude: [docs]\n')
    expect((await policy('compile --check ./policies')).code).toBe(0)
  })
})

describe.each(variants(2, ['./policies/shop', './apps/shop', './', './policies']))('with the DIR %s', (directory) => {
  test('a policy beside the workloads that admits a blocked call gives status 1, and is not edited', async () => {
    const repository = await compiledPlain()
    addOpenPolicy(repository, 'apps/shop')
    const before = repository.read('apps/shop/same-namespace.yaml')
    expect(await repository.policy(`block shop/web shop/db:5432 ${directory}`)).toMatchObject({
      code: 1,
      text: expect.stringContaining('same-namespace'),
    })
    expect((await repository.policy(`compile --check ${directory}`)).code).toBe(1)
    expect(repository.read('apps/shop/same-namespace.yaml')).toBe(before)
  })

  test('a namespace called test gets its end of a connection', async () => {
    const { policy, read } = await compiledPlain()
    expect((await policy(`allow shop/web test/db:5432 ${directory}`)).code).toBe(0)
    for (const name of ['shop', 'test'])
      expect(read(`policies/${name}/portolan-access.txt`)).toContain('allow shop/web -> test/db:5432')
  })

  test("another team's guarantee stops only what it forbids", async () => {
    const { policy, write } = await compiledPlain()
    write('policies/test/portolan-decisions.txt', 'format 3\nnever shop/* -> test/db\n')
    expect((await policy(`allow shop/web shop/db:5432 ${directory}`)).code).toBe(0)
    expect((await policy(`allow shop/web test/db:5432 ${directory}`)).code).toBe(2)
  })
})

test('a copy without .git has the guarantees of the whole directory', async () => {
  const { path, write, policy } = clusterCase('plain')
  mkdirSync(path('policies/teams'))
  renameSync(path('policies/shop'), path('policies/teams/shop'))
  await policy('compile ./policies')
  write('policies/portolan-decisions.txt', guarantee)
  rmSync(path('.git'), { recursive: true })
  expect(await policy('allow shop/web 203.0.113.9:443 ./policies/teams/shop')).toMatchObject({
    code: 2,
    text: expect.stringContaining('shop/* -> internet'),
  })
})

describe('the cluster of a directory', () => {
  async function stagingAndProduction() {
    const repository = await compiledPlain()
    const [staging, prod] = ['staging', 'prod'].map((uid) => repository.exportCluster(uid, manifestsOf(repository)))
    await repository.policy(`allow shop/web shop/db:5432 ./policies --from ${staging}`)
    return { ...repository, staging, prod }
  }

  test.each([
    'apply ./policies --dry-run',
    'apply ./policies --dry-run --adopt',
    'review ./policies -A',
    'allow shop/api shop/db:5432 ./policies',
    'compile ./policies',
    'print ./policies',
  ])('is stored by the first write, and %s refuses another', async (command) => {
    const { policy, files, prod } = await stagingAndProduction()
    const before = files()
    expect(await policy(`${command} --from ${prod}`)).toMatchObject({
      code: 2,
      text: expect.stringMatching(/is not the cluster of policies\..*replace the uid in .* with prod-kube-system/),
    })
    expect(files()).toEqual(before)
  })

  test('can be a disposable one for one run, or one of several', async () => {
    const { policy, read, write, prod } = await stagingAndProduction()
    const text = read(marker)
    expect((await policy(`compile ./policies --from ${prod} --any-cluster`)).code).toBe(0)
    expect(read(marker)).toBe(text)
    for (const uid of ['any', 'prod-kube-system']) {
      write(marker, `${text}uid ${uid}\n`)
      expect((await policy(`compile ./policies --from ${prod}`)).code).toBe(0)
    }
  })

  test('is not confirmed by objects without a UID, and the command goes on', async () => {
    const { policy } = await stagingAndProduction()
    expect(await policy('compile ./policies --from ./apps')).toMatchObject({
      code: 0,
      text: expect.stringContaining('shows no UID of the namespace kube-system'),
    })
  })

  test('is named if another directory has it', async () => {
    const { policy, prod } = await stagingAndProduction()
    expect((await policy(`init ./production --manifests ./apps --from ${prod}`)).code).toBe(0)
    expect((await policy(`apply ./policies --dry-run --from ${prod}`)).text).toContain(
      'It is the cluster of production.',
    )
    expect((await policy('allow shop/api shop/db:5432 ./')).text).toContain('has 2 clusters')
  })

  test('must be declared before an apply if the repository has several', async () => {
    const repository = await compiledPlain()
    const prod = repository.exportCluster('prod', manifestsOf(repository))
    await repository.policy('init ./staging --manifests ./apps')
    expect(await repository.policy(`apply ./policies --dry-run --from ${prod}`)).toMatchObject({
      code: 2,
      text: expect.stringContaining('add this line to that file: uid prod-kube-system'),
    })
  })
})

describe('the owner', () => {
  const planOf = async ({ policy }: ClusterCase, words: string) =>
    JSON.parse((await policy(`apply ${words} --dry-run -o json`)).out)

  test.each(['policies', 'policies/shop'])('is the one that has applied %s without a marker', async (applied) => {
    const repository = await compiledPlain()
    const objects = repository.exportCluster('prod', manifestsOf(repository), `${remote}//${applied}`)
    for (const directory of ['./', './policies', './policies/shop'])
      expect(await planOf(repository, `${directory} --from ${objects}`)).toMatchObject({ status: 'ok', changes: [] })
  })

  test('stays after a move, with another remote, and without .git', async () => {
    const repository = await compiledPlain()
    const objects = repository.exportCluster('prod', manifestsOf(repository), `${remote}//policies`)
    await repository.policy('remove shop/web shop/api:8080 ./policies')
    const plan = await planOf(repository, `./policies --from ${objects}`)
    expect(plan).toMatchObject({ status: 'differs', refusals: [], strays: [] })
    renameSync(repository.path('policies'), repository.path('network'))
    repository.git('remote', 'set-url', 'origin', 'git@mirror.example.org:v3/deploy')
    expect(await planOf(repository, `./network --from ${objects}`)).toEqual(plan)
    rmSync(repository.path('.git'), { recursive: true })
    expect(await planOf(repository, `./network --from ${objects}`)).toEqual(plan)
  })

  test("with --adopt also deletes the former owner's policies that the files lack", async () => {
    const repository = await compiledPlain()
    const objects = repository.exportCluster('prod', manifestsOf(repository), 'old.example.org/deploy//policies')
    await repository.policy('remove shop/web shop/api:8080 ./policies')
    const { strays } = await planOf(repository, `./policies --from ${objects}`)
    expect(strays).toContain('NetworkPolicy shop/api-deployment')
    const adopted = await planOf(repository, `./policies --from ${objects} --adopt`)
    expect(adopted.changes).toContainEqual(
      expect.objectContaining({ policy: 'NetworkPolicy shop/api-deployment', action: 'delete' }),
    )
  })

  test('never deletes a policy that the manifests still have', async () => {
    const repository = await compiledPlain()
    addOpenPolicy(repository, 'apps/shop')
    const objects = repository.exportCluster('prod', manifestsOf(repository), `${remote}//policies`)
    expect((await planOf(repository, `./policies --from ${objects}`)).changes).toEqual([])
  })
})

test("one team's folder prints only its namespace", async () => {
  const { policy } = await compiledPlain()
  const { out } = await policy('print ./policies/shop')
  expect(new Set(out.match(/(?<=^ {2}namespace: ).*/gm))).toEqual(new Set(['shop']))
})

describe("a compile of one team's folder", () => {
  test("is not failed by another team's conflict", async () => {
    const { policy, write, read } = await compiledPlain()
    const open = readFileSync('test/review-files/clusters/same-namespace.yaml', 'utf8')
    write('apps/shop/open.yaml', open)
    write('policies/shop/portolan-access.txt', `${read('policies/shop/portolan-access.txt')}deny shop/web -> shop/db\n`)
    expect((await policy('compile ./policies/test')).code).toBe(1)
    for (const command of ['compile', 'compile --check']) {
      expect(await policy(`${command} ./policies/test`)).toMatchObject({
        code: 0,
        text: expect.stringContaining('the result is about test; for the whole cluster, name policies'),
      })
      for (const directory of ['./policies/shop', './policies'])
        expect((await policy(`${command} ${directory}`)).code).toBe(1)
    }
  })

  test("is not outdated by another team's typed line", async () => {
    const { policy, write, read } = await compiledPlain()
    const file = 'policies/shop/portolan-access.txt'
    write(file, `${read(file)}allow shop/web -> shop/db:5432\n`)
    expect((await policy('compile --check ./policies/test')).code).toBe(0)
    expect((await policy('compile --check ./policies/shop')).code).toBe(1)
  })
})

test.each(['wait shop/web -> shop/db:5432', 'allow shop/web -> shop/db:5432 | date=2026-12-16 owner=front'])(
  'the file above the namespaces is refused with "%s", which would get no rule',
  async (line) => {
    const { policy, write } = await compiledPlain()
    write('policies/portolan-access.txt', `format 3\n${line}\n`)
    for (const command of ['compile', 'compile --check', 'print'])
      expect(await policy(`${command} ./policies`)).toMatchObject({
        code: 2,
        text: expect.stringContaining('has no effect; move it to policies/shop/portolan-access.txt'),
      })
  },
)

describe('a cluster that has closed no namespace', () => {
  test('does not fail the compile of all clusters', async () => {
    const { policy } = await compiledPlain()
    await policy('init ./production --manifests ./apps')
    for (const command of ['compile ./', 'compile --check ./']) expect(await policy(command)).toMatchObject({ code: 0 })
    expect(await policy('compile ./production')).toMatchObject({
      code: 2,
      text: expect.stringContaining('--close NAMESPACE'),
    })
  })

  test('is not one that has lost its access files', async () => {
    const { policy, path } = await compiledPlain()
    await policy('init ./production --manifests ./apps')
    for (const name of ['shop', 'test']) rmSync(path(`policies/${name}/portolan-access.txt`))
    expect(await policy('compile --check ./')).toMatchObject({ code: 2 })
  })
})

test('a block that a policy of the manifests defeats does not blame another cluster', async () => {
  const repository = await compiledPlain()
  addOpenPolicy(repository, 'apps/shop')
  const { code, text } = await repository.policy('block shop/web shop/db ./policies')
  expect(code).toBe(1)
  expect(text).not.toContain('Another cluster')
})

test('a chart that the repository does not deploy leaves a guarantee known', async () => {
  const { policy, path } = clusterCase()
  cpSync('charts/portolan', path('charts/portolan'), { recursive: true })
  const review = 'review ./policies -n shop --flows samples/review/flows.jsonl --from samples/review/cluster.yaml'
  await policy(`${review} --deny 548c4bc7 --deny febf6d34 --allow usual`)
  expect(await policy(`${review} --never *->shop/db:22`)).toMatchObject({
    code: 0,
    text: expect.stringContaining('never * -> shop/db:22 holds'),
  })
})

describe('an included file', () => {
  async function including(line: string): Promise<ClusterCase> {
    const repository = await compiledPlain()
    repository.write('shared/portolan-access.txt', `format 3\n${line}\n`)
    await repository.policy('init ./policies --include ./shared')
    return repository
  }
  const opensDatabase = ({ files }: ClusterCase): boolean[] =>
    ['web', 'db'].map(
      (name) => files()[`policies/shop/shop.${name}-deployment.networkpolicy.yaml`]?.includes('5432') === true,
    )

  test.each([
    'wait shop/web -> shop/db:5432',
    'wait shop/web -> shop/db:5432 | date=2026-12-16 owner=front',
    'allow shop/web -> shop/db:5432 | date=2026-12-16 owner=front',
    'allow shop/web -> shop/db:5432 | by=bulk date=2026-12-16',
  ])('gives both ends their rules for "%s", until a team denies it', async (line) => {
    const repository = await including(line)
    const { policy, read, write } = repository
    expect((await policy('compile --check ./policies')).code).toBe(1)
    expect(await policy('compile ./policies')).toMatchObject({ code: 0 })
    expect(opensDatabase(repository)).toEqual([true, true])
    expect(read('shared/portolan-access.txt')).toBe(`format 3\n${line}\n`)
    expect(await policy('compile --check ./policies')).toMatchObject({ code: 0 })
    expect((await policy('review ./policies -A')).text).not.toContain('NOT READY')
    write('shared/portolan-access.txt', 'format 3\ndeny shop/web -> shop/db:5432\n')
    expect(await policy('compile ./policies')).toMatchObject({ code: 0 })
    expect(opensDatabase(repository)).toEqual([false, false])
  })

  test('has a directory that stands for the clusters that include it', async () => {
    const repository = await including('allow shop/web -> shop/db:5432')
    await repository.policy('init ./production --manifests ./apps --include ./shared')
    expect(await repository.policy('compile --check ./shared')).toMatchObject({ code: 1 })
    expect(await repository.policy('compile ./shared')).toMatchObject({ code: 0 })
    expect(opensDatabase(repository)).toEqual([true, true])
  })

  test('has a wait that one cluster can block for itself', async () => {
    const repository = await including('wait shop/web -> shop/db:5432 | date=2026-12-16 owner=front')
    const { policy } = repository
    await policy('compile ./policies')
    expect(await policy('remove shop/web shop/db:5432 ./policies')).toMatchObject({ code: 2 })
    expect(await policy('block shop/web shop/db:5432 ./policies')).toMatchObject({ code: 0 })
    expect(await policy('compile ./policies')).toMatchObject({ code: 0 })
    expect(opensDatabase(repository)).toEqual([false, false])
  })

  test('loses the rules of a line that a typed denial of the cluster contains', async () => {
    const repository = await including('allow shop/web -> shop/db:5432')
    const { policy, read, write } = repository
    await policy('compile ./policies')
    const access = 'policies/shop/portolan-access.txt'
    write(access, `${read(access)}deny shop/web -> shop/db:5432\n`)
    const { code, text } = await policy('compile ./policies')
    expect(code, text).toBe(0)
    expect(opensDatabase(repository)).toEqual([false, false])
  })

  const objects = '--from samples/review/cluster.yaml'
  const review = `review ./policies -n shop --flows samples/review/flows.jsonl ${objects}`

  /** Closes the sample's namespace, and gives a call an overdue wait in place of its own line. */
  async function waitingFor(call: string): Promise<ClusterCase> {
    const repository = clusterCase()
    const { policy, read, write } = repository
    await policy(`${review} --deny 548c4bc7 --deny febf6d34 --allow usual`)
    const access = 'policies/portolan-access.txt'
    write(access, read(access).replace(new RegExp(`^allow ${call}.*`, 'm'), ''))
    write('shared/portolan-access.txt', `format 3\nwait ${call} | date=2026-11-01 owner=shop\n`)
    await policy('init ./policies --include ./shared')
    await policy(`compile ./policies ${objects}`)
    return repository
  }

  test.each([
    { call: 'shop/backup -> shop/db:5432', words: review, status: 0 },
    { call: 'shop/backup -> shop/api:8080', words: review, status: 0 },
    { call: 'shop/backup -> shop/api:8080', words: `review ./policies -n shop ${objects}`, status: 3 },
  ])('has a wait for $call that --deny blocks for one cluster: $words', async ({ call, words, status }) => {
    const { policy, read } = await waitingFor(call)
    const shared = read('shared/portolan-access.txt')
    const listed = await policy(review)
    const [, id] = /--deny (\w{8}) Block/.exec(listed.text) ?? []
    expect(id, listed.text).toBeDefined()
    expect(listed.text).not.toContain(`--allow ${id}`)
    expect(await policy(`${words} --allow ${id}`)).toMatchObject({ code: 2 })
    const { code, text } = await policy(`${words} --deny ${id}`)
    expect(code, text).toBe(status)
    const lines = read('policies/portolan-access.txt').split('\n')
    expect(lines.filter((line) => line.includes(call))).toEqual([expect.stringMatching(/^deny /)])
    expect(read('shared/portolan-access.txt')).toBe(shared)
    expect(await policy(`compile --check ./policies ${objects}`)).toMatchObject({ code: 0 })
    expect(await policy(`eval ${call.replace(' ->', '')} ${objects} --from ./policies`)).toMatchObject({ code: 1 })
  })

  test.each(['shop/backup -> shop/db:5432', 'shop/backup -> shop/api:8080'])(
    'has a wait for %s that fails the review once it is overdue, until its line is answered',
    async (call) => {
      const { policy, write } = await waitingFor(call)
      // Another decision must not copy the wait into the cluster's files, where it would outlast its answer.
      await policy(`${review} --allow febf6d34`)
      expect(await policy(review)).toMatchObject({
        code: 1,
        text: expect.stringContaining('change wait to allow in shared/portolan-access.txt:2'),
      })
      write('shared/portolan-access.txt', `format 3\nallow ${call} | date=2026-11-01 owner=shop\n`)
      expect(await policy(review)).toMatchObject({ code: 0 })
    },
  )
})

test('a cluster whose manifests are its root Application passes the review with the printed steps', async () => {
  const { policy, write, path } = clusterCase('root-application')
  cpSync(path(''), path('../base'), { recursive: true })
  const { out } = await policy('init ./policies/prod --manifests ./root.yaml')
  const [, file = '', draft = ''] = /Save this Application as\s+(\S+):\n(.*)/s.exec(out) ?? []
  expect(file).toBe(path('sets/portolan-policies.yaml'))
  write('sets/portolan-policies.yaml', draft)
  expect(await policy('compile ./policies/prod --close pay')).toMatchObject({ code: 0 })
  expect(await policy('allow shop/web pay/db:5432 ./policies/prod')).toMatchObject({ code: 0 })
  const { code, text } = await policy('review ./ --base ./../base')
  expect(code, text).toBe(3)
  const [, id] = /--allow (\w{8}) --reason TEXT/.exec(text) ?? []
  await policy(`review ./policies/prod -A --base ./../base --allow ${id} --reason first`)
  expect(await policy('review ./ --base ./../base')).toMatchObject({ code: 0 })
})

test('a cluster whose Flux Kustomization deploys a generated artifact has the workloads of that artifact', async () => {
  const { policy } = clusterCase('flux-artifact')
  await policy('init ./policies/prod --manifests ./clusters/prod')
  const { code, text } = await policy('compile ./policies/prod --close pay')
  expect(code, text).toBe(0)
  expect(await policy('allow shop/web pay/db:5432 ./policies/prod')).toMatchObject({ code: 0 })
})

describe('without a marker', () => {
  test("one team's directory is refused, with the command that declares all teams", async () => {
    const { policy, files } = clusterCase('plain')
    const before = files()
    expect(await policy('allow shop/web test/db:5432 ./policies/shop')).toMatchObject({
      code: 2,
      text: expect.stringMatching(
        /policies\/test also has Portolan's files.*portolan policy init policies --manifests \./,
      ),
    })
    expect(files()).toEqual(before)
    await policy('init ./policies --manifests ./')
    await policy('compile ./policies/shop')
    expect((await policy('allow shop/web test/db:5432 ./policies/shop')).code).toBe(0)
  })

  const workload = stringify({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'shop' },
    spec: {
      selector: { matchLabels: { app: 'web' } },
      template: { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image: 'web' }] } },
    },
  })
  const application = (name: string, path: string): string =>
    stringify({
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'Application',
      metadata: { name, namespace: 'argocd' },
      spec: {
        source: { repoURL: `https://${remote}.git`, path },
        destination: { server: 'https://kubernetes.default.svc' },
      },
    })

  test.each([
    ['workloads', (cluster: string) => ({ [`clusters/${cluster}/web.yaml`]: workload })],
    [
      'the Applications below a root',
      (cluster: string) => ({
        [`bootstrap/${cluster}.yaml`]: application('root', `clusters/${cluster}`),
        [`clusters/${cluster}/shop.yaml`]: application('shop', `apps/${cluster}`),
        [`apps/${cluster}/web.yaml`]: workload,
      }),
    ],
  ])(
    'the first write to one of two directories of %s does not make the other a part of its cluster',
    async (_, filesOf) => {
      const { policy, write, files } = clusterCase()
      for (const [path, text] of Object.entries({ ...filesOf('staging'), ...filesOf('prod') })) write(path, text)
      const first = await policy('compile ./clusters/staging --close shop')
      expect(files(), first.text).toHaveProperty(['clusters/staging/portolan-cluster.txt'])
      const before = files()
      expect(await policy('allow shop/web 203.0.113.9:443 ./clusters/prod')).toMatchObject({
        code: 2,
        text: expect.stringContaining('portolan policy init clusters/prod'),
      })
      expect(files()).toEqual(before)
    },
  )

  test('two applications cannot both have the lines of one namespace', async () => {
    const { policy } = clusterCase('two-apps')
    for (const directory of ['./front', './jobs', './']) expect((await policy(`compile ${directory}`)).code).toBe(2)
  })
})
