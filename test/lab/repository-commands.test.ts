/** The commands beside `check` render a repository with the same flags, and in the order of its deployer. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { flowsOf } from '../support/cluster-sketch'
import { runWords } from '../support/run-words'
import { describeLab } from './describe-lab'
import { app, chart, check, object, useRenderTools, writeTree } from './repository-fixtures'

const policy = (name: string, types: string): string =>
  object('networking.k8s.io/v1', 'NetworkPolicy', name, `{podSelector: {}, policyTypes: [${types}]}`)
const node =
  '---\n{apiVersion: v1, kind: Node, metadata: {name: a}, spec: {podCIDR: 10.244.0.0/24}, status: {addresses: [{type: InternalIP, address: 192.0.2.1}]}}\n'
const service = object('v1', 'Service', 'front', '{clusterIP: 10.96.0.9, selector: {app: web}, ports: [{port: 80}]}')

/** A chart that renders its objects only with `on.yaml`. */
const optional = {
  ...chart,
  'chart/templates/app.yaml': `{{- if .Values.enabled }}\n${app('web', 'web')}${service}${policy('deny', 'Ingress')}${node}{{- end }}\n`,
  'on.yaml': 'enabled: true\n',
  'more/egress.yaml': policy('egress', 'Egress'),
  'flows.jsonl': flowsOf({ workloads: ['default/web', 'default/db'], calls: [['default/db', 'default/web', 8080]] }),
}

describeLab('commands that read a repository', () => {
  useRenderTools()

  test.each([
    ['policy list', 'default/deny'],
    ['policy lint', '1 policy'],
    ['policy matrix', 'default/web'],
    ['policy eval 203.0.113.9 default/web:80', 'default/deny'],
    ['policy reach default/web->internet', 'ALLOWED'],
    ['policy trial default/web', 'app: web'],
    ['policy review', 'has a default deny'],
    ['policy audit --flows ./flows.jsonl', 'default/deny'],
    ['policy audit --flows ./flows.jsonl --policies ./more', 'default/egress'],
    ['generate networkpolicy --flows ./flows.jsonl -n default', 'app: web'],
    ['explain default/front', 'default/front'],
    ['path default/web default/front:80', '10.96.0.9'],
    ['dns front.default.svc.cluster.local', '10.96.0.9'],
    ['resolv-conf --pod default/web --nameserver 10.96.0.10', 'default.svc.cluster.local'],
    ['endpoints default/front', 'front'],
    ['iptables --node a', '10.96.0.9'],
    ['nftables --node a', '10.96.0.9'],
    ['maps --node a', '10.96.0.9'],
    ['trace --node a --source 192.0.2.1 --to 10.96.0.9:80', 'default/front'],
  ])('%s renders a chart with --values and --charts', async (command, text) => {
    const root = writeTree(optional)
    const words = `${command} --from ./chart --values ./on.yaml --charts ./more`.split(' ')
    const { out, err } = await runWords(words.map((word) => (word.startsWith('./') ? join(root, word) : word)))
    expect(out, err).toContain(text)
  })

  test('policy diff renders both sides with --values', async () => {
    const [before, after] = [optional, { ...optional, 'chart/templates/more.yaml': policy('egress', 'Egress') }].map(
      writeTree,
    )
    const words = [join(before, 'chart'), join(after, 'chart'), '--values', join(after, 'on.yaml')]
    expect((await runWords(['policy', 'diff', ...words])).out).toContain('default/web')
  })

  test('the patches and the namespace of a kustomization apply to the component that Flux adds', async () => {
    const patches = [{ patch: policy('deny', 'Ingress, Egress') }]
    const files = {
      'app/kustomization.yaml': JSON.stringify({ namespace: 'shop', resources: ['web.yaml'], patches }),
      'app/web.yaml': app('web', 'web'),
      'component/kustomization.yaml':
        'apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources: [policy.yaml]\n',
      'component/policy.yaml': policy('deny', 'Ingress'),
      'cluster/web.yaml': object(
        'kustomize.toolkit.fluxcd.io/v1',
        'Kustomization',
        'web',
        '{path: ./app, components: [../component]}',
      ),
    }
    expect((await check(files)).status).not.toBe('unknown')
    const { out } = await runWords(['policy', 'eval', 'shop/web', '203.0.113.9:443', '--from', writeTree(files)])
    expect(out).toMatch(/^DENIED.*shop\/deny/s)
  })
})
