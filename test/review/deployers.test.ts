import { mkdirSync, readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { internetIdOf } from '../support/item-choices'
import { open } from '../support/review-cases'
import { copyOfCase } from '../support/review-copy'
import { shareSetup } from '../support/shared-setup'

const closeAll = '-A --start all --flows ./flows.jsonl.gz --from ./cluster.yaml --allow usual'
const baseline = '--allow 1c13542d'
const daysWithoutFlows = '--allow 05cd858a'

test.each([
  ['with a baseline, the default deny is in the first sync wave', ` ${baseline}`, '0'],
  ['without a baseline, the default deny waits for the first sync wave', '', '1'],
])('%s', async (_, words, wave) => {
  const { review, read } = copyOfCase('baseline')
  expect(await review(`./out ${closeAll}${words}`)).toMatchObject({ err: '' })
  for (const direction of ['ingress', 'egress'])
    expect(read(`out/shop/zz-shop.default-deny-${direction}.networkpolicy.yaml`)).toContain(`sync-wave: '${wave}'`)
})

const [first, second] = [9001, 9002].map((port) => `shop/* -> 203.0.114.7/32:${port}`)

test.each([
  ['its only pattern', [first], first, '1'],
  ['its only baseline', ['1c13542d'], '1c13542d', '1'],
  ['one of two patterns', [first, second], first, '0'],
  ['a pattern beside a baseline', ['1c13542d', first], first, '0'],
  ['a baseline beside a pattern', ['1c13542d', first], '1c13542d', '0'],
])('the sync wave of a default deny that loses %s', async (_, allowed, removed, wave) => {
  const { review, read, path } = copyOfCase('baseline')
  const text = () => read('out/shop/zz-shop.default-deny-egress.networkpolicy.yaml')
  await shareSetup(path('.'), [], () => review(`./out ${closeAll}`))
  await review(`./out ${closeAll}`, ...allowed.flatMap((one) => ['--allow', one]))
  expect(text()).toContain("sync-wave: '0'")
  expect(await review(`./out ${closeAll}`, '--remove', removed)).toMatchObject({ err: '' })
  expect(text()).toContain(`sync-wave: '${wave}'`)
})

test('the directory of an Application without a namespace gets the policies', async () => {
  const { review } = copyOfCase('baseline')
  const repository = copyOfCase('argo')
  mkdirSync(repository.path('.git'))
  const command = `${repository.path('policies')} ${closeAll} ${baseline} ${daysWithoutFlows}`
  expect(await review(command)).toMatchObject({ status: 'ready' })
  expect(readdirSync(repository.path('policies/shop'))).toContain('shop.web-deployment.networkpolicy.yaml')
  expect(repository.has('portolan-policies')).toBe(false)
})

test('settings that Flux would read as a manifest are an error, until .sourceignore lists them', async () => {
  const { run, write } = copyOfCase('flux')
  expect(await run('check ./')).toMatchObject({ code: 1, out: expect.stringContaining('.sourceignore') })
  write('.sourceignore', '.portolan.yaml\n')
  expect(await run('check ./')).toMatchObject({ code: 0 })
})

test('settings beside a kustomization file do not stop Flux', async () => {
  const { run, write } = copyOfCase('flux')
  write('prod/kustomization.yaml', 'resources: [shop.yaml]\n')
  expect(await run('check ./')).toMatchObject({ code: 0 })
})

test('the review of one cluster’s overlay leaves out the namespaces of the other', async () => {
  const { review, path, has } = copyOfCase('overlays')
  mkdirSync(path('repo/.git'))
  const inputs = '--from ./staging/cluster.yaml --flows ./staging/flows.jsonl'
  const { namespaces } = await review(`./repo/overlays/staging -A --start all --allow usual ${inputs}`)
  expect(namespaces.map(({ namespace }) => namespace)).toEqual(['kube-system', 'payments-staging', 'shop-staging'])
  expect(has('repo/portolan-policies')).toBe(false)
})

test('a workload’s trial skips the namespaces of the platform, and names them', async () => {
  const { out, err } = await copyOfCase('openshift').run('policy trial shop/api --from ./cluster.yaml -o json')
  expect(new Set(JSON.parse(out).items.map(({ metadata }) => metadata.namespace))).toEqual(new Set(['shop']))
  expect(err).toContain('openshift-')
})

test('a trial in several namespaces says where it can be committed', async () => {
  const { run } = copyOfCase('baseline')
  const notesOf = async (subject: string) =>
    (await run(`policy trial ${subject} --from ./cluster.yaml --from ./applied.yaml`)).err.replaceAll(/\s+/g, ' ')
  expect(await notesOf('shop/web')).toContain('sets a namespace')
  expect(await notesOf('-n shop')).not.toContain('sets a namespace')
})

test('the internet excludes the global IPv6 ranges of the cluster', async () => {
  const { review, run } = copyOfCase('dual-stack')
  await review('./policies -n cloud --flows ./flows.jsonl --from ./cluster.yaml --allow ba85dad4')
  const codes: number[] = []
  for (const address of ['2001:db8:44:2::99', '2001:db8:44:9::1', '2001:db8:10::12', '2600::1'])
    codes.push(
      (await run(`policy eval cloud/deployment/updater [${address}]:443 --from ./cluster.yaml --from ./policies`)).code,
    )
  expect(codes).toEqual([1, 1, 1, 0])
})

test('under Cilium with one IP family, the internet excludes the private ranges', async () => {
  const { review, evaluate } = open('outages/new-call')
  const internetId = internetIdOf((await review()).items.find(({ title }) => title === 'shop/web → 203.0.113.9:443'))
  await review('--allow', internetId)
  expect([await evaluate('shop/web', '81.2.69.7:443'), await evaluate('shop/web', '10.20.4.1:443')]).toEqual([0, 1])
})
