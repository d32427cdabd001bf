/** Chooses the API for the policy of `namespace *`. Only the kinds of Calico and Cilium also deny the clients outside the cluster. */

import { platformOf } from '#diagnosis/context/platform/detect-platform'
import { badRequest } from '#diagnosis/context/query-error'
import type { Cluster } from '#objects/model/cluster'
import { type ClusterDefaultApi, clusterDefaultApis } from '#objects/model/cluster-default'
import { chooseDenyKind } from './deny-kinds'

const alternatives = [
  'These protect a new namespace on any plugin:',
  '  portolan policy review -A --start all, after which the review fails for each later namespace that is open',
  '  An admission policy that refuses pods until their namespace has a default deny, as in docs/close.md',
]

/** It throws a `QueryError` for another plugin. */
export function chooseDefaultApi(cluster: Cluster): ClusterDefaultApi {
  const choice = chooseDenyKind(cluster, 'isolation')
  const api = clusterDefaultApis.find((one) => choice.answer === 'yes' && choice.kind.apiVersion === one)
  if (api !== undefined) return api
  const { enforcement } = platformOf(cluster)
  const agents = enforcement.kind === 'none' || enforcement.kind === 'unknown' ? undefined : enforcement.agents
  const isOther = agents?.every(({ agent }) => agent !== 'calico' && agent !== 'cilium')
  const reason =
    choice.answer === 'yes' || isOther
      ? `the cluster has ${agents?.map(({ title }) => title).join(' and ')}`
      : choice.reason
  throw badRequest(
    [
      `no file was changed, because "namespace *" needs a cluster-wide policy of Calico or Cilium, and ${reason}`,
      ...alternatives,
    ].join('\n'),
  )
}
