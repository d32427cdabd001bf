/** The objects of Flux and Argo CD in a cluster. Only what they deploy, and from which commit, is read. Their values never are. */

import { printRef } from '#base/finding'
import { isRecord, recordOf, recordsIn } from '#base/json'
import { refOf } from '#objects/model/meta'
import type { DeployerStatus } from '#objects/model/platform-object'
import type { ClusterDraft } from './draft'
import { rootFields } from './kinds/fields'
import { parseMeta } from './kinds/meta'
import type { RawObject, RawRecord } from './text/raw-object'

type DeployerKindRow = { readonly group: string; readonly parse: (value: RawRecord) => DeployerStatus }

export const deployerKinds: ReadonlyMap<string, DeployerKindRow> = new Map([
  ['Kustomization', { group: 'kustomize.toolkit.fluxcd.io', parse: parseKustomization }],
  ['HelmRelease', { group: 'helm.toolkit.fluxcd.io', parse: parseHelmRelease }],
  ['Application', { group: 'argoproj.io', parse: parseApplication }],
])

/** The names by which a command asks a cluster for these kinds. */
export const deployerKindNames: readonly string[] = [...deployerKinds].map(([kind, { group }]) => `${kind}.${group}`)

/** The name and the URL by which Argo CD knows the cluster that it runs in. */
export const ownDestinations: readonly string[] = ['in-cluster', 'https://kubernetes.default.svc']

/** True for an object from which a controller makes deployers, with a template that Portolan does not evaluate. */
export function generatesDeployers({ kind, apiVersion }: RawObject): boolean {
  return kind === 'ResourceSet' && apiVersion.startsWith('fluxcd.controlplane.io/')
}

/** True for a deployer that comes from a cluster. One in a repository has no UID, and at most an empty status. */
export function isAppliedDeployer({ kind, apiVersion, value }: RawObject): boolean {
  if (deployerKinds.get(kind)?.group !== apiVersion.split('/')[0]) return false
  const { conditions, sync, lastAppliedRevision } = recordOf(value.status)
  return (
    (recordOf(value.metadata).uid ??
      lastAppliedRevision ??
      (isRecord(sync) ? sync.status : recordsIn(conditions)[0]?.type)) !== undefined
  )
}

export function addDeployer({ kind, origin, value }: RawObject, draft: ClusterDraft): void {
  const meta = parseMeta(rootFields({ kind, origin, findings: [], namespace: '', name: '' }, value), true)
  const status = deployerKinds.get(kind)?.parse(value)
  if (meta && status) draft.platformObjects.set(printRef(refOf(meta)), { type: 'deployer', meta, ...status })
}

function parseKustomization(value: RawRecord): DeployerStatus {
  const [spec, status] = [recordOf(value.spec), recordOf(value.status)]
  const { lastAppliedRevision: applied, lastAttemptedRevision: attempted = applied } = status
  return {
    paths: textsOf([spec.path ?? '.']),
    references: referencesOf(recordsIn(recordOf(spec.postBuild).substituteFrom)),
    // The revision of an OCI artifact is a digest, and its origin is the commit.
    commits: commitsIn([status.lastAppliedOriginRevision ?? applied]),
    isSynced: attempted === applied && isCurrent(value) && readinessOf(status) !== 'False',
    isRemote: isRecord(spec.kubeConfig),
  }
}

function parseHelmRelease(value: RawRecord): DeployerStatus {
  const spec = recordOf(value.spec)
  const chart = recordOf(recordOf(spec.chart).spec)
  const isLocal = recordOf(chart.sourceRef).kind === 'GitRepository'
  const { name } = recordOf(value.metadata)
  return {
    paths: isLocal ? textsOf([chart.chart, chart.valuesFile, chart.valuesFiles].flat()) : [],
    references: referencesOf([...recordsIn(spec.valuesFrom), ...recordsIn([spec.chartRef ?? chart.sourceRef])]),
    commits: [],
    ...(isLocal && chart.reconcileStrategy !== 'Revision' && { waitsForVersion: true }),
    isSynced: spec.suspend !== true && isCurrent(value) && readinessOf(recordOf(value.status)) === 'True',
    isRemote: isRecord(spec.kubeConfig),
    release: String(
      spec.releaseName ?? (spec.targetNamespace === undefined ? name : `${spec.targetNamespace}-${name}`),
    ),
  }
}

function parseApplication(value: RawRecord): DeployerStatus {
  const spec = recordOf(value.spec)
  const sync = recordOf(recordOf(value.status).sync)
  const several = recordsIn(spec.sources)
  const { server, name } = recordOf(spec.destination)
  return {
    paths: textsOf((several.length > 0 ? several : [recordOf(spec.source)]).map(({ path }) => path)),
    references: [],
    commits: commitsIn([sync.revision, sync.revisions].flat()),
    isSynced: sync.status === 'Synced',
    isRemote: textsOf([server, name]).some((one) => one !== '' && !ownDestinations.includes(one)),
  }
}

function isCurrent({ metadata, status }: RawRecord): boolean {
  const { generation } = recordOf(metadata)
  return generation === undefined || (recordOf(status).observedGeneration ?? generation) === generation
}

function readinessOf({ conditions }: RawRecord): unknown {
  return recordsIn(conditions).find(({ type }) => type === 'Ready')?.status
}

const textsOf = (values: readonly unknown[]): readonly string[] => values.filter((value) => typeof value === 'string')

function referencesOf(references: readonly RawRecord[]): readonly string[] {
  return references.map(({ kind, name }) => `${kind} ${name}`)
}

/** Flux writes `main@sha1:COMMIT`, and wrote `main/COMMIT` before 2.0. Argo CD has a version here for a chart. */
function commitsIn(revisions: readonly unknown[]): readonly string[] {
  return [...new Set(textsOf(revisions).flatMap((text) => /(?:^|[:/])([\da-f]{40})$/.exec(text)?.[1] ?? []))]
}
