/** The repositories that earlier releases closed keep the meaning of their patterns, merged workloads, groups and waits. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { runWords } from '../support/run-words'

const disks = { namespace: 'storage', record: 'test/review-files/groups/disks', objects: 'cluster.yaml' }
const tenants = { namespace: 'shop', record: 'test/review-files/groups/tenants', objects: 'objects.yaml' }
const shop = { namespace: 'shop', record: 'samples/review', objects: 'cluster.yaml' }

// A wait expires by the clock.
beforeEach(() => {
  vi.setSystemTime('2027-01-12T12:00:00Z')
  return () => vi.useRealTimers()
})

function open(name: string, { namespace, record, objects }: typeof shop) {
  const root = mkdtempSync(join(tmpdir(), 'portolan-released-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync(`test/recordings/${name}`, root, { recursive: true })
  const from = ['--from', `${record}/${objects}`]
  const input = ['-n', namespace, '--flows', `${record}/flows.jsonl`, ...from]
  return {
    root,
    review: (...flags: string[]) => runWords(['policy', 'review', root, ...input, ...flags]),
    reach: async (pattern: string) => (await runWords(['policy', 'reach', pattern, ...from, '--from', root])).out,
  }
}

describe.each([
  { name: '0.9.0/disks', input: disks, guarantees: ['storage/* -> internet'] },
  { name: '0.9.0/tenants', input: tenants, guarantees: ['shop/auth -> shop/tenant', 'shop/tenant -> internet'] },
  { name: '0.10.0/disks', input: disks, guarantees: ['storage/* -> internet'] },
  { name: '0.10.0/waits', input: shop, guarantees: ['shop/db -> internet'] },
])('the repository $name', ({ name, input, guarantees }) => {
  test('stays READY with its guarantees, and --allow usual changes no file', async () => {
    const { review } = open(name, input)
    const { out } = await review()
    for (const guarantee of guarantees) expect(out).toContain(`never ${guarantee} holds`)
    const result = JSON.parse((await review('--allow', 'usual', '-o', 'json')).out)
    expect(result).toMatchObject({ status: 'ready', written: [] })
  })

  test('violates each guarantee once a policy allows everything', async () => {
    const { root, review } = open(name, input)
    const policy = {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'everything', namespace: input.namespace },
      spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'], ingress: [{}], egress: [{}] },
    }
    writeFileSync(join(root, 'everything.yaml'), JSON.stringify(policy))
    const { code, out } = await review('-o', 'json')
    expect(code).toBe(1)
    for (const guarantee of guarantees)
      expect(JSON.parse(out).items).toContainEqual(
        expect.objectContaining({ code: 'guarantee-violated', title: expect.stringContaining(guarantee) }),
      )
  })
})

test.each([
  ['--allow', /^ALLOWED/],
  ['--deny', /^DENIED/],
])('a wait of 0.10.0 keeps its date, and %s answers it', async (flag, verdict) => {
  const { review, reach } = open('0.10.0/waits', shop)
  expect((await review()).out).toContain('shop/db:5432 is allowed until team shop answers (20 days left)')
  expect(await review(flag, 'febf6d34')).toMatchObject({ code: 0 })
  expect((await review()).out).not.toMatch(/^(?:Waiting|Permissive rules)/m)
  expect(await reach('shop/web -> shop/db:5432')).toMatch(verdict)
})

test('a group of 0.10.0 outlasts the first write, and its members keep their access without it', async () => {
  const { root, review, reach } = open('0.10.0/disks', disks)
  expect(await review('--allow', 'storage/provisioner -> 10.50.0.0/24:443')).toMatchObject({ code: 0 })
  expect(readFileSync(join(root, 'storage/portolan-access.txt'), 'utf8')).toMatch(
    /^workload storage\/disk-1 .*group="?storage\/app=disk/m,
  )
  const { out } = await review()
  expect(out).toMatch(/^Group +storage\/app=disk/m)
  expect(out).not.toContain('Permissive rules')
  expect((await review('--remove', 'storage/app=disk')).out).not.toMatch(/^Group /m)
  expect(await reach('storage/provisioner -> storage/disk-1:6800')).toMatch(/^ALLOWED/)
})

test('an offer that 0.10.0 declined with a deny line is not a denial', async () => {
  const { out } = await open('0.10.0/disks', disks).review('-o', 'json')
  expect(JSON.parse(out).summary.denials).toEqual([])
})
