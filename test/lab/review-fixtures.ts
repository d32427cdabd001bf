/** Builds a Git repository `r` that deploys the namespace desk. */
import { mkdirSync } from 'node:fs'
import { beforeEach } from 'vitest'
import { change, copyRepositories, path, write } from '../support/review-repositories'

export const service =
  '{apiVersion: v1, kind: Service, metadata: {name: db, namespace: desk}, spec: {selector: {app: db}, ports: [{port: 5432}]}}'
export const callsDb = 'env: [{name: DB_URL, value: "postgres://db.desk:5432/x"}]'
export const workload = (name: string, settings = callsDb, type = 'apps/v1, kind: Deployment'): string =>
  `{apiVersion: ${type}, metadata: {name: ${name}}, spec: {selector: {matchLabels: {app: ${name}}}, template: {metadata: {labels: {app: ${name}}}, spec: {containers: [{name: c, image: i, ${settings}}]}}}}\n`
export const list = (directory: string, namespace: string, text: string, bases = ''): void => {
  write(`r/${directory}/kustomization.yaml`, `namespace: ${namespace}\nresources: [${text && 'all.yaml, '}${bases}]\n`)
  if (text) write(`r/${directory}/all.yaml`, text)
}
export const flux = (name: string): string =>
  `{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: ${name}, namespace: flux-system}, spec: {path: ./${name}, sourceRef: {kind: GitRepository, name: flux-system}}}\n`
export const mark = (text: string): void => change('applied.yaml', /^ {2}namespace: desk$/gm, `$&\n  ${text}`)

export function startRepositories(): void {
  copyRepositories()
  beforeEach(() => {
    mkdirSync(path('r/.git'), { recursive: true })
    change('cluster.yaml', /$/, `---\n${service}\n`)
  })
}
