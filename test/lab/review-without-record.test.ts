/** `policy review` of a repository alone, which kubectl or helm renders. */
import { expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'
import { describeLab } from './describe-lab'
import { useRenderTools } from './repository-fixtures'

const closedShop = `${deployment('shop/web')}${deployment('shop/db')}---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: shop, name: deny}
spec: {podSelector: {}, policyTypes: [Ingress]}
`
const flux = (name: string): string => `---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {namespace: flux-system, name: ${name}}
spec: {path: ./${name}, sourceRef: {kind: GitRepository, name: flux-system}}
`

async function review(files: Record<string, string>): Promise<string> {
  const { write, run } = statedCluster({ workloads: [], calls: [] })
  for (const [name, text] of Object.entries(files)) write(`head/${name}`, text)
  return (await run('policy', 'review', './head', '--never', 'shop/web -> shop/db')).out
}

describeLab('a guarantee without a record', () => {
  useRenderTools()

  test('is judged with the default values of a chart', async () => {
    const out = await review({
      'Chart.yaml': 'apiVersion: v2\nname: shop\nversion: 1.0.0\n',
      'values.yaml': 'direction: Ingress\n',
      'templates/all.yaml': closedShop.replace('Ingress', ' {{ .Values.direction }} '),
    })
    expect(out).toMatch(/1 guarantee holds.*read with the chart's default values/s)
  })

  test('is judged in a directory that has its own Flux Kustomization', async () => {
    const out = await review({
      'cluster/sync.yaml': flux('apps'),
      'apps/pay.yaml': deployment('pay/api'),
      'state/system/kustomization.yaml': 'resources: [all.yaml]\n',
      'state/system/all.yaml': flux('state') + closedShop,
    })
    expect(out).toContain('1 guarantee holds')
  })
})
