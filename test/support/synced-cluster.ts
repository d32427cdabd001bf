/** Commits a checkout, and prints the Flux objects of a cluster that has deployed a commit. */
import { execFileSync } from 'node:child_process'

/** Returns the id of the new commit. */
export function commitAll(directory: string): string {
  const settings = ['user.name=Test', 'user.email=test@example.org', 'commit.gpgsign=false'].flatMap((one) => [
    '-c',
    one,
  ])
  const git = (...args: string[]): string =>
    execFileSync('git', [...settings, ...args], { cwd: directory, encoding: 'utf8' })
  git('init', '-q')
  git('add', '-A')
  git('commit', '-q', '--allow-empty', '-m', 'change')
  return git('rev-parse', 'HEAD').trim()
}

export const labelsOfFlux = (name: string): Record<string, string> => ({
  'kustomize.toolkit.fluxcd.io/name': name,
  'kustomize.toolkit.fluxcd.io/namespace': 'flux-system',
})

export function fluxKustomization(name: string, path: string) {
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name, namespace: 'flux-system' },
    spec: { interval: '1h', prune: true, path: `./${path}`, sourceRef: { kind: 'GitRepository', name: 'flux-system' } },
  }
}

export function syncedKustomization(name: string, path: string, commit: string) {
  const status = { lastAppliedRevision: `main@sha1:${commit}`, conditions: [{ type: 'Ready', status: 'True' }] }
  return { ...fluxKustomization(name, path), status }
}
