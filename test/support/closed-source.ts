/** A closed cluster of two namespaces, for the commands that work on its lines. None of them gets objects or flows. */
import { readdirSync, rmSync } from 'node:fs'
import { parseAllDocuments } from 'yaml'
import type { ClusterSketch } from './cluster-sketch'
import { statedCluster } from './stated-cluster'

export const sourceSketch: ClusterSketch = {
  workloads: ['shop/web', 'shop/api', 'shop/db', 'shop/mail', 'pay/gateway', 'pay/ledger'],
  calls: [
    ['shop/web', 'shop/api', 8080],
    ['shop/api', 'shop/db', 5432],
    ['shop/mail', 'shop/api', 8080],
    ['shop/api', 'pay/gateway', 8443],
    ['pay/gateway', 'pay/ledger', 9000],
  ],
}

export const [ofShop, ofPay] = ['shop', 'pay'].map((name) => `policies/${name}/portolan-access.txt`)

export async function closedSource(sketch = sourceSketch, ...decisions: string[]) {
  const cluster = statedCluster(sketch)
  await cluster.close(...decisions)
  cluster.copyPolicies('base')
  const names = (): string[] =>
    readdirSync(cluster.path('policies'), { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.(?:yaml|txt)$/.test(name))
      .sort()
      .map((name) => `policies/${name}`)
  const policyNames = (): string[] => names().filter((name) => name.endsWith('.yaml'))
  const edit = (file: string, change: (text: string) => string): void => cluster.write(file, change(cluster.read(file)))
  return {
    ...cluster,
    edit,
    type: (file: string, ...lines: string[]) => edit(file, (text) => `${text}${lines.join('\n')}\n`),
    deleteLine: (file: string, start: string) =>
      edit(file, (text) =>
        text
          .split('\n')
          .filter((line) => !line.startsWith(start))
          .join('\n'),
      ),
    compile: (...words: string[]) => cluster.run('policy', 'compile', './policies', ...words),
    allow: (client: string, server: string, ...words: string[]) =>
      cluster.run('policy', 'allow', client, server, './policies', ...words),
    block: (client: string, server: string, ...words: string[]) =>
      cluster.run('policy', 'block', client, server, './policies', ...words),
    files: () => Object.fromEntries(names().map((name) => [name, cluster.read(name)])),
    specs: () =>
      Object.fromEntries(
        policyNames().map((name) => [name, parseAllDocuments(cluster.read(name)).map((one) => one.toJS().spec)]),
      ),
    dropComments(): void {
      for (const name of policyNames()) edit(name, (text) => text.replaceAll(/^ *#.*\n/gm, ''))
    },
    deletePolicies(): void {
      for (const name of policyNames()) rmSync(cluster.path(name))
    },
    async works(client: string, server: string): Promise<boolean> {
      const asDeployment = (end: string): string => end.replace(/^([a-z]+)\//, '$1/deploy/')
      return (await cluster.evaluate(asDeployment(client), asDeployment(server))) === 0
    },
  }
}
