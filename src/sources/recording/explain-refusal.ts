/** Words the refusal of the agent's pod, or of the exec into it, with the remedy that fits the rule. */

import { Failure } from '#base/failure'
import { relayEnablingOf } from '#diagnosis/context/platform/recording-advice'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { ClusterReader } from '../cluster/client'
import { listObjects } from '../cluster/informer'
import { generalRemedyOf, type Refusal } from '../own-pods/refusal'

export type RefusalSetting = {
  readonly namespace: string
  /** The flags that selected the cluster, each after a space. */
  readonly clusterFlags: string
  readonly refused: 'pod' | 'exec'
}

const suggestedNamespace = 'portolan-record'

export async function explainRefusal(
  client: ClusterReader,
  refusal: Refusal,
  setting: RefusalSetting,
): Promise<Failure> {
  const { namespace, refused } = setting
  const headline =
    refused === 'pod'
      ? `namespace ${namespace} does not admit the agent's pod:`
      : `the cluster refuses exec into the agent's pod in namespace ${namespace}:`
  const lines = [headline, `  ${refusal.message}`, ...remedyOf(refusal, setting, await readRelayEnabling(client))]
  return new Failure('cluster.refused', lines.join('\n'))
}

/** `relayEnabling` says how to turn Hubble Relay on, if the cluster runs Cilium. */
export function remedyOf(
  refusal: Refusal,
  { namespace, clusterFlags, refused }: RefusalSetting,
  relayEnabling: string | undefined,
): readonly string[] {
  const prepareNamespace = (program: string): readonly string[] => [
    ...(namespace === suggestedNamespace ? [] : [`  ${program} create namespace ${suggestedNamespace}${clusterFlags}`]),
    `  ${program} label --overwrite namespace ${suggestedNamespace} pod-security.kubernetes.io/enforce=privileged${clusterFlags}`,
  ]
  const needs = 'The pod needs the host network, and root with three capabilities.'
  const then = namespace === suggestedNamespace ? [] : [`Then add --agent-namespace ${suggestedNamespace}.`]
  switch (refusal.kind) {
    case 'pod-security':
      return [`${needs} Give it a namespace that admits them:`, ...prepareNamespace('kubectl'), ...then]
    case 'security-context-constraint':
      return [
        `${needs} Grant the constraint privileged to its service account:`,
        ...prepareNamespace('oc'),
        `  oc adm policy add-scc-to-user privileged -z default -n ${suggestedNamespace}${clusterFlags}`,
        ...then,
      ]
    case 'autopilot':
      return [
        'GKE Autopilot admits this pod in no namespace. Record from Hubble Relay, which needs no pod.',
        'To turn Relay on, run gcloud container clusters update with --enable-dataplane-v2-flow-observability.',
      ]
    case 'quota':
    case 'limit-range':
      return [
        generalRemedyOf(refusal, 'one pod on each node'),
        'Or choose another namespace for the Jobs with --agent-namespace.',
      ]
    default: {
      const pods = `the pods portolan-record-* in namespace ${namespace}`
      return [
        generalRemedyOf(refusal, refused === 'pod' ? pods : `exec into ${pods}`),
        ...(relayEnabling === undefined
          ? []
          : [`Or record from Hubble Relay, which needs no pod. To turn Relay on, ${relayEnabling}.`]),
      ]
    }
  }
}

async function readRelayEnabling(client: ClusterReader): Promise<string | undefined> {
  const lists = await Promise.all(
    ['/api/v1/nodes', '/apis/apps/v1/daemonsets'].map((path) => listObjects(client, { path })),
  )
  const objects = lists
    .flatMap((list) => list?.items ?? [])
    .map((value) => ({ kind: value.kind, apiVersion: value.apiVersion, value, origin: { file: '' } }))
  return relayEnablingOf(buildCluster(objects, { isLive: true }).value)
}
