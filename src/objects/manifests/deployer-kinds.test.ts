import { expect, test } from 'vitest'
import { platformObjectsOf } from '#objects/model/platform-object'
import { buildCluster } from './build-cluster'

const commit = '0123456789abcdef0123456789abcdef01234567'
const flux = 'kustomize.toolkit.fluxcd.io/v1'

function parse(apiVersion: string, kind: string, fields: object) {
  const value = { metadata: { name: 'shop', namespace: 'ops', generation: 2 }, ...fields }
  return platformObjectsOf(buildCluster([{ apiVersion, kind, value, origin: { file: 'a.yaml' } }]).value, 'deployer')
}

test.each([
  [{ lastAppliedRevision: `main@sha1:${commit}` }, [commit], true],
  [{ lastAppliedRevision: `main/${commit}` }, [commit], true],
  [{ lastAppliedRevision: 'latest@sha256:ab', lastAppliedOriginRevision: `main@sha1:${commit}` }, [commit], true],
  [{ lastAppliedRevision: `latest@sha256:${commit}${commit.slice(0, 24)}` }, [], true],
  [{ lastAppliedRevision: `main/${commit}`, lastAttemptedRevision: 'main/other' }, [commit], false],
  [{ lastAppliedRevision: `main/${commit}`, observedGeneration: 1 }, [commit], false],
])('reads the status %j of a Kustomization', (status, commits, isSynced) => {
  expect(parse(flux, 'Kustomization', { spec: { path: './shop' }, status })).toMatchObject([{ commits, isSynced }])
})

test('reads the commits of an Application, and not the version of its chart', () => {
  const spec = { sources: [{ chart: 'shop' }, { path: 'shop' }] }
  const status = { sync: { status: 'OutOfSync', revisions: ['1.4.0', commit] } }
  expect(parse('argoproj.io/v1alpha1', 'Application', { spec, status })).toMatchObject([
    { paths: ['shop'], commits: [commit], isSynced: false },
  ])
})

test('a manifest of a repository has deployed nothing', () => {
  expect(parse(flux, 'Kustomization', { spec: { path: './shop' }, status: {} })).toEqual([])
})
