/** Two closed clusters for the tests of patterns: one with a guarantee, and one without. */
import { readdirSync, readFileSync } from 'node:fs'
import type { ClusterSketch } from './cluster-sketch'
import { statedCluster } from './stated-cluster'

export const market: ClusterSketch = {
  workloads: ['dev/tool', 'dev/cache', 'payments/api', 'payments/db', 'shop/web'],
  calls: [
    ['dev/tool', 'dev/cache', 8080],
    ['payments/api', 'payments/db', 5432],
    ['shop/web', 'payments/api', 8080],
  ],
}

export const never = 'dev/* -> payments/*'
export const decisions = 'policies/portolan-decisions.txt'
export const access = decisions.replace('decisions.txt', 'access.txt')

/** Both ends of a rule from `dev` to the database. */
export function reporting(clients = '{}'): string {
  const head = (namespace: string) =>
    `apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: reporting, namespace: ${namespace}}`
  const from = (name: string) => `namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ${name}}}`
  return `${head('payments')}
spec: {podSelector: {matchLabels: {app: db}}, policyTypes: [Ingress], ingress: [{from: [{${from('dev')}}], ports: [{port: 5432}]}]}
---
${head('dev')}
spec: {podSelector: ${clients}, policyTypes: [Egress], egress: [{to: [{${from('payments')}}], ports: [{port: 5432}]}]}
`
}

export async function guarded(sketch = market) {
  const cluster = statedCluster(sketch)
  // Every review then reads this one file.
  cluster.write(decisions, '# Decisions\n')
  await cluster.close('--never', never, '--reason', 'card data')
  cluster.copyPolicies('base')
  return cluster
}

export const shop: ClusterSketch = {
  workloads: ['shop/web', 'shop/api', 'shop/stock', 'payments/gateway', 'payments/db'],
  calls: [
    ['shop/web', 'shop/api', 8080],
    ['shop/api', 'shop/stock', 8080],
    ['payments/gateway', 'payments/db', 5432],
  ],
}

export const call = 'shop/web -> payments/gateway:8080'

export async function closed(sketch = shop, ...options: string[]) {
  const cluster = statedCluster(sketch, ...options)
  cluster.write(decisions, '# Decisions\n')
  const { items } = await cluster.close()
  for (const { code, id } of items) if (code === 'dns-proxy-offered') await cluster.review('--deny', id)
  return cluster
}

export function policyText({ path }: { path: (file: string) => string }): string {
  const files = readdirSync(path('policies'), { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.yaml'),
  )
  return files.map((file) => readFileSync(path(`policies/${file}`), 'utf8')).join('---\n')
}
