/**
 * Lists the fields of Flux and Argo CD objects that Portolan applies, or that cannot change the network. Any other field
 * can change what is deployed. Mirrors the API types of kustomize-controller, helm-controller 1.6 and Argo CD 3.6.
 */
import { isRecord } from '#base/json'

const flux =
  'interval timeout suspend dependsOn kubeConfig serviceAccountName targetNamespace commonMetadata healthCheckExprs'
const patches = 'patches patchesStrategicMerge patchesJson6902 images'
const overlay = 'components ignoreMissingComponents namePrefix nameSuffix'

/** By kind, and then by the name of the parent field. */
const knownFields: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Kustomization: {
    spec: `${flux} ${patches} ${overlay} path sourceRef postBuild retryInterval prune wait force healthChecks decryption deletionPolicy validation buildMetadata`,
    postBuild: 'substitute substituteFrom',
  },
  HelmRelease: {
    spec: `${flux} chart chartRef values valuesFrom releaseName postRenderers storageNamespace maxHistory persistentClient driftDetection install upgrade test rollback uninstall waitStrategy`,
    chart: 'metadata spec',
    'chart.spec':
      'chart version sourceRef valuesFile valuesFiles ignoreMissingValuesFiles interval reconcileStrategy verify',
    valuesFrom: 'kind name valuesKey targetPath optional',
    postRenderers: 'kustomize',
    'postRenderers.kustomize': patches,
  },
  Application: {
    spec: 'source sources destination project syncPolicy ignoreDifferences info revisionHistoryLimit',
    source: 'repoURL path targetRevision chart ref name helm kustomize directory',
    'source.helm':
      'valueFiles values valuesObject parameters releaseName namespace ignoreMissingValueFiles apiVersions kubeVersion skipCrds skipTests skipSchemaValidation passCredentials version',
    'source.kustomize': `${overlay} patches images namespace commonLabels commonAnnotations replicas labelWithoutSelector labelIncludeTemplates forceCommonLabels forceCommonAnnotations version`,
    'source.directory': 'recurse include exclude',
  },
}

/** Returns the path, below `spec`, of the first field that is set and unknown. */
export function unappliedField(kind: string, value: unknown, path = ''): string | undefined {
  const known = knownFields[kind]?.[path.replace(/^sources/, 'source') || 'spec']?.split(' ')
  if (known === undefined) return undefined
  for (const [key, own] of [value].flat().filter(isRecord).flatMap(Object.entries)) {
    const field = path === '' ? key : `${path}.${key}`
    // An empty `plugin` still selects a plugin.
    const isSet = key === 'plugin' || !['null', '{}', '[]', '""'].includes(JSON.stringify(own))
    const found = known.includes(key) ? unappliedField(kind, own, field) : isSet ? field : undefined
    if (found !== undefined) return found
  }
  return undefined
}
