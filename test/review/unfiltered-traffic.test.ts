/** Where EKS and other platforms differ from the Kubernetes API, and the settings that let traffic pass the policies. */

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { runWords } from '../support/run-words'
import { withoutConversion } from '../support/stored-lines'

function copyCase() {
  const root = mkdtempSync(join(tmpdir(), 'portolan-platforms-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync('test/review-files/platforms', root, { recursive: true })
  const path = (name: string): string => join(root, name)
  const from = (...names: string[]): string[] => names.flatMap((name) => ['--from', path(name)])
  const edit = (name: string, change: (text: string) => string): void =>
    writeFileSync(path(name), change(readFileSync(path(name), 'utf8')))
  const review = (...words: string[]) =>
    runWords(['policy', 'review', path('policies'), '--flows', path('flows.jsonl'), ...from('shop.yaml'), ...words])
  const daily = (platform: string, ...words: string[]) =>
    review('-n', 'shop', ...from('applied.yaml', `platforms/${platform}.yaml`), '--fail-on', 'unapplied', ...words)
  const onEks = (...words: string[]) => runWords([...words, ...from('shop.yaml', 'platforms/eks.yaml')])
  return { path, from, edit, review, daily, onEks }
}

const inOneLine = (text: string): string => text.replace(/\s+/g, ' ')

describe('on EKS, a peer that selects a pod on the host network', () => {
  const guarantee = 'monitoring/* -> shop/*'
  const exception = 'monitoring/app=node-exporter -> shop/*'

  function withMonitoring() {
    const files = copyCase()
    const { path, from, review } = files
    const objects = from('platforms/eks.yaml', 'monitoring.yaml')
    return {
      ...files,
      decide: (...words: string[]) => review('-A', '--flows', path('nodes.jsonl'), ...objects, ...words),
    }
  }

  test('admits its node, and no other address', async () => {
    const { from, onEks } = copyCase()
    const evaluate = (client: string, ...words: string[]) =>
      onEks('policy', 'eval', client, 'shop/deploy/db:5432', ...from('monitoring.yaml', 'scrape.yaml'), ...words)

    expect((await evaluate('10.0.0.2')).code).toBe(0)
    expect((await evaluate('10.0.0.3')).code).toBe(1)
    expect((await evaluate('10.0.0.2', '--semantics', 'k8s')).code).toBe(1)
  })

  test('makes --enforce refuse, until the printed exception leaves that pod out', async () => {
    const { path, from, decide, onEks } = withMonitoring()

    const refused = await decide('--allow', 'all', '--enforce', guarantee)
    expect(refused.code).toBe(2)
    expect(refused.err).toContain(`--except '${exception}'`)

    const written = await decide('--allow', 'all', '--enforce', guarantee, '--except', exception)
    expect(written.code, written.err).toBe(0)
    const denyFiles = readdirSync(path('policies')).filter((name) => name.startsWith('never-'))
    const objects = from('monitoring.yaml', ...denyFiles.map((name) => `policies/${name}`))
    const evaluate = (client: string) => onEks('policy', 'eval', client, 'shop/deploy/web:8080', ...objects)
    expect((await evaluate('10.0.0.2')).code).toBe(0)
    expect((await evaluate('monitoring/deploy/grafana')).code).toBe(1)
  })

  test('is named in the review of a deny policy that was written without the exception', async () => {
    const { edit, decide } = withMonitoring()
    edit('monitoring.yaml', (text) =>
      text.replaceAll('hostNetwork: true', 'hostNetwork: false').replace(/podIP: 10.0.0/g, 'podIP: 10.0.7'),
    )
    expect(withoutConversion((await decide('--allow', 'all', '--enforce', guarantee)).err)).toBe('')
    edit('monitoring.yaml', (text) =>
      text.replaceAll('hostNetwork: false', 'hostNetwork: true').replace(/podIP: 10.0.7/g, 'podIP: 10.0.0'),
    )

    const { code, out } = await decide()

    expect(code).toBe(1)
    expect(inOneLine(out)).toMatch(/never-monitoring-to-shop\S+ also denies the nodes/)
    expect(out).toContain('monitoring/app=node-exporter')
  })

  test('is left out of an isolation', async () => {
    const { path, from, onEks } = copyCase()
    const { out } = await onEks('policy', 'isolate', 'shop/web', ...from('monitoring.yaml'))
    writeFileSync(path('isolation.yaml'), out)
    const evaluate = (client: string) =>
      onEks('policy', 'eval', client, 'shop/deploy/web:8080', ...from('monitoring.yaml', 'isolation.yaml'))

    expect((await evaluate('10.0.0.2')).code).toBe(0)
    expect((await evaluate('monitoring/deploy/grafana')).code).toBe(1)
    expect((await evaluate('shop/deploy/api')).code).toBe(1)
  })
})

describe('a Deny after an Accept of the same priority', () => {
  const call = ['policy', 'eval', 'shop/deploy/api', 'shop/deploy/db:5432']

  test('wins in the ClusterNetworkPolicy of EKS', async () => {
    const { from, onEks } = copyCase()

    expect((await onEks(...call, ...from('order.yaml'))).code).toBe(1)
  })

  test('loses in the standard kind', async () => {
    const { from, edit } = copyCase()
    edit('order.yaml', (text) =>
      text
        .replace('networking.k8s.aws/v1alpha1', 'policy.networking.k8s.io/v1alpha1')
        .replace('ClusterNetworkPolicy', 'AdminNetworkPolicy')
        .replace('  tier: Admin\n', '')
        .replace('Accept', 'Allow'),
    )

    expect((await runWords([...call, ...from('shop.yaml', 'order.yaml'), '--semantics', 'k8s'])).code).toBe(0)
  })

  test('fails the pull request that adds it on EKS', async () => {
    const { path, from, review } = copyCase()
    cpSync(path('policies'), path('base'), { recursive: true })
    cpSync(path('order.yaml'), path('policies/order.yaml'))

    const { code, out } = await review('--base', path('base'), ...from('platforms/eks.yaml', 'applied.yaml'))

    expect(code).toBe(1)
    expect(out).toContain('shop/api → shop/db:5432')
  })
})

describe('the daily job', () => {
  test.each([
    ['eks-windows', 'run on Windows nodes'],
    ['aks-virtual', 'run on virtual nodes'],
    ['eks-off', '--enable-network-policy=false'],
    ['eks-no-key', 'lacks enable-network-policy-controller: "true"'],
    ['cilium-audit', '--policy-audit-mode=true'],
    ['kindnet-off', '--network-policy=false'],
  ])('fails on %s, and names the cause', async (platform, cause) => {
    const { code, out, err } = await copyCase().daily(platform)

    expect(code).toBe(1)
    expect(inOneLine(out + err)).toContain(cause)
    expect(out).not.toContain('shop is closed')
  })

  test('passes on EKS, also if the export lacks the ConfigMap', async () => {
    const { edit, daily } = copyCase()
    expect((await daily('eks')).code).toBe(0)

    edit('platforms/eks.yaml', (text) => text.slice(0, text.lastIndexOf('---')))
    expect((await daily('eks')).code).toBe(0)
  })
})

describe('in an IPv6 cluster of EKS', () => {
  const turnOff = (text: string): string =>
    text.replace('    env:\n', "    env:\n    - {name: ENABLE_V4_EGRESS, value: 'false'}\n")

  test('the internet is out of reach only without IPv4 egress', async () => {
    const { from, edit } = copyCase()
    const reach = () => runWords(['policy', 'reach', 'shop/* -> internet', ...from('ipv6.yaml')])

    expect(await reach()).toMatchObject({ code: 3, out: expect.stringContaining('ENABLE_V4_EGRESS') })
    edit('ipv6.yaml', turnOff)
    expect((await reach()).code).toBe(1)
  })

  test('a guarantee about the internet is only applied, and one between pods is enforced', async () => {
    const { edit, daily } = copyCase()
    const env = "env: [{name: ENABLE_IPv6, value: 'true'}]"
    edit('platforms/eks.yaml', (text) => text.replaceAll('{name: aws-node, image:', `{name: aws-node, ${env}, image:`))
    edit('policies/portolan-decisions.txt', (text) => `${text}deny shop/db -> internet\n`)

    const { guarantees } = JSON.parse((await daily('eks', '-o', 'json')).out).summary.patterns

    expect(Object.fromEntries(guarantees.map(({ pattern, state }) => [pattern, state]))).toEqual({
      'shop/web -> shop/db:5432': 'enforced',
      'shop/db -> internet': 'applied',
    })
  })
})

describe('under Calico, a pod with its own security group', () => {
  const evaluate = (from: readonly string[]) =>
    runWords(['policy', 'eval', 'shop/deploy/web', 'shop/deploy/db:5432', ...from])

  test('is not filtered, and the result names the setting', async () => {
    const { code, out } = await evaluate(copyCase().from('security-groups.yaml'))

    expect(code).toBe(0)
    expect(out).toContain('POD_SECURITY_GROUP_ENFORCING_MODE')
  })

  test('is filtered in the standard mode', async () => {
    const { from, edit } = copyCase()
    edit('security-groups.yaml', (text) =>
      text.replace('    env:\n', '    env:\n    - {name: POD_SECURITY_GROUP_ENFORCING_MODE, value: standard}\n'),
    )

    expect((await evaluate(from('security-groups.yaml'))).code).toBe(1)
  })
})
