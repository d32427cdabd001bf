/** A directory with handwritten policies and their workloads, and a comparison of its access that shares no code with the import. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'
import type { End, Pod } from './plain-network-policy'
import { allows, parsePolicies } from './plain-network-policy'
import { readTree } from './read-tree'
import { runWords } from './run-words'
import { shareSetup } from './shared-setup'

export const app = (name: string): string => `{podSelector: {matchLabels: {app: ${name}}}}`

export const clusterDns =
  '{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}, podSelector: {matchLabels: {k8s-app: kube-dns}}}], ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]}'

export function policy(id: string, spec: string, kind = 'NetworkPolicy'): string {
  const [namespace, name] = id.split('/')
  const version = kind === 'NetworkPolicy' ? 'networking.k8s.io/v1' : 'cilium.io/v2'
  return `apiVersion: ${version}\nkind: ${kind}\nmetadata: {name: ${name}, namespace: ${namespace}}\nspec: ${spec}\n`
}

export function deployment(id: string, { labels = `app: ${id.split('/')[1]}`, container = '' } = {}): string {
  const [namespace, name] = id.split('/')
  const template = `{metadata: {labels: {${labels}}}, spec: {containers: [{name: main, image: main, ${container}}]}}`
  const spec = `{selector: {matchLabels: {${labels}}}, template: ${template}}`
  return `apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: ${name}, namespace: ${namespace}}\nspec: ${spec}\n`
}

export function ingressOf(name: string, ...rules: string[]): string {
  return `{podSelector: {matchLabels: {app: ${name}}}, policyTypes: [Ingress], ingress: [${rules}]}`
}

export function egressOf(name: string, ...rules: string[]): string {
  return `{podSelector: {matchLabels: {app: ${name}}}, policyTypes: [Egress], egress: [${rules}]}`
}

export const defaultDeny = policy(
  'mill/default-deny',
  `{podSelector: {}, policyTypes: [Ingress, Egress], egress: [${clusterDns}]}`,
)

export const millApps = Object.fromEntries(
  ['hopper', 'grinder', 'silo', 'sifter'].map((name) => [`apps/${name}.yaml`, deployment(`mill/${name}`)]),
)

/** `hopper` calls `grinder`. `silo` admits the whole namespace. `grinder` does not admit `sifter`. */
export const millPolicies = {
  'policies/default-deny.yaml': defaultDeny,
  'policies/hopper.yaml': policy('mill/hopper', egressOf('hopper', `{to: [${app('grinder')}], ports: [{port: 8080}]}`)),
  'policies/grinder.yaml': [
    policy('mill/grinder-in', ingressOf('grinder', `{from: [${app('hopper')}], ports: [{port: 8080}]}`)),
    policy('mill/grinder-out', egressOf('grinder', `{to: [${app('silo')}], ports: [{port: 5432}]}`)),
  ].join('---\n'),
  'policies/silo.yaml': policy('mill/silo', ingressOf('silo', '{from: [{podSelector: {}}], ports: [{port: 5432}]}')),
  'policies/sifter.yaml': policy('mill/sifter', egressOf('sifter', `{to: [${app('grinder')}], ports: [{port: 8080}]}`)),
}

/** In the words of a command, `./PATH` is a path in the repository, and `../base` is its copy from the start. */
export function repositoryWith(files: Readonly<Record<string, string>>) {
  const top = mkdtempSync(join(tmpdir(), 'portolan-repository-'))
  onTestFinished(() => rmSync(top, { recursive: true }))
  const root = join(top, 'head')
  const path = (file: string): string => join(root, file)
  const write = (file: string, text: string): void => {
    mkdirSync(dirname(path(file)), { recursive: true })
    writeFileSync(path(file), text)
  }
  const merge = (): void => {
    rmSync(join(top, 'base'), { recursive: true, force: true })
    cpSync(root, join(top, 'base'), { recursive: true })
  }
  for (const [file, text] of Object.entries(files)) write(file, text)
  merge()
  const read = (file: string): string => readFileSync(path(file), 'utf8')
  const run = (...words: string[]) => runWords(words.map((word) => (/^\.\.?(?:\/|$)/.test(word) ? path(word) : word)))
  return {
    path,
    write,
    read,
    /** Makes the present files the base of the next change. */
    merge,
    remove: (file: string) => rmSync(path(file), { recursive: true }),
    tree: () => readTree(root),
    lines: (file = 'portolan-access.txt', verb = 'allow') =>
      read(file)
        .split('\n')
        .filter((line) => line.startsWith(`${verb} `)),
    run,
    /** For a command that only prepares the test. */
    prepare: (...words: string[]) => shareSetup(top, words, () => run(...words)),
  }
}

const inventedLabels = [
  ...['hopper', 'grinder', 'silo', 'sifter', 'stranger'].map((name) => ({ app: name })),
  { app: 'grinder', tier: 'back' },
  { tier: 'back' },
  { 'k8s-app': 'kube-dns' },
  {},
]

const inventedPods: readonly Pod[] = ['mill', 'store', 'kube-system'].flatMap((namespace) =>
  inventedLabels.map((labels) => ({
    namespace,
    kind: 'Pod',
    name: JSON.stringify(labels),
    labels,
    port: 8080,
    namespaceLabels: { team: namespace },
  })),
)

/** Lists what the NetworkPolicies of some files admit at each end alone, for present and invented pods. */
export function accessAtEachEnd(files: Readonly<Record<string, string>>): readonly string[] {
  const texts = Object.entries(files).flatMap(([path, text]) => (path.endsWith('.yaml') ? text : []))
  const policies = parsePolicies(texts)
    .flatMap((one) => one.items ?? one)
    .filter(({ kind }) => kind === 'NetworkPolicy')
  const ends: readonly End[] = [...inventedPods, '10.1.2.3', '10.9.0.1', '198.51.100.7']
  const nameOf = (end: End): string => (typeof end === 'string' ? end : `${end.namespace}/${end.name}`)
  const ports = [...[53, 443, 5432, 8080, 8081, 8085].map((port) => [port, 'TCP'] as const), [53, 'UDP'] as const]
  return ['Ingress', 'Egress'].flatMap((type) => {
    const own = policies.flatMap((one) =>
      one.spec.policyTypes.includes(type) ? { ...one, spec: { ...one.spec, policyTypes: [type] } } : [],
    )
    return ends.flatMap((client) =>
      ends.flatMap((server) =>
        ports.flatMap(([port, protocol]) =>
          allows(own, client, server, port, protocol)
            ? `${type} ${nameOf(client)} ${nameOf(server)} ${port}/${protocol}`
            : [],
        ),
      ),
    )
  })
}
