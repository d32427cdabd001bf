import { expect, test } from 'vitest'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { platformObjectsOf } from '#objects/model/platform-object'
import { redactObjects } from './redact-objects'

const rawOf = (value): RawObject => ({ kind: value.kind, apiVersion: value.apiVersion, value, origin: { file: 'a' } })
const deployersOf = (values) => platformObjectsOf(buildCluster(values.map(rawOf)).value, 'deployer')

test('the broker serves what a deployer has deployed, and none of its values or credentials', () => {
  const metadata = { name: 'shop', namespace: 'ops', labels: { 'kustomize.toolkit.fluxcd.io/name': 'root' } }
  const conditions = [{ type: 'Ready', status: 'True' }]
  const release = { apiVersion: 'helm.toolkit.fluxcd.io/v2', kind: 'HelmRelease', metadata }
  const applied = [
    {
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'Application',
      metadata,
      spec: { source: { repoURL: 'https://me:hidden@git.example.org', path: 'shop', helm: { values: 'hidden' } } },
      status: { sync: { status: 'Synced', revision: 'a'.repeat(40), comparedTo: { source: 'hidden' } } },
    },
    {
      apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
      kind: 'Kustomization',
      metadata,
      spec: {
        path: './shop',
        postBuild: { substitute: { KEY: 'hidden' }, substituteFrom: [{ kind: 'Secret', name: 'a' }] },
      },
      status: { lastAppliedRevision: `main@sha1:${'a'.repeat(40)}`, conditions },
    },
    {
      ...release,
      spec: { values: { password: 'hidden' }, chartRef: { kind: 'OCIRepository', name: 'shop' } },
      status: { conditions },
    },
  ]
  const written = { ...release, metadata: { name: 'other' }, spec: { values: { host: 'hidden.example.org' } } }
  const redacted = JSON.stringify(redactObjects([...applied, written].map(rawOf)))
  expect(redacted).not.toContain('hidden')
  expect(deployersOf(JSON.parse(redacted))).toEqual(deployersOf(applied))
  expect(deployersOf(applied)).toHaveLength(3)
})
