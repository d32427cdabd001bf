/** The facts about the cluster that every rule depends on. */
import { printIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { policyEngines } from '#diagnosis/context/environment/policy-engines'
import { tunnelAddressesOf } from '#diagnosis/context/platform/node-source'
import { pluginViewOf } from '#diagnosis/context/platform/plugin-view'
import { ciliumSettingsOf } from '#network/cilium/policy/options'
import type { PluginView } from '#network/policy/evaluate/plugin-view'

export type ClusterOptions = {
  readonly view?: PluginView | undefined
  /** The tunnel addresses of each node, from which it reaches the pods of other nodes. */
  readonly tunnelAddresses?: (node: string) => readonly string[]
  /** The `labels` setting of Cilium, if that is the engine. */
  readonly ciliumLabels?: string | undefined
}

export function clusterOptionsOf(context: Context): ClusterOptions {
  const { cluster, environment } = context
  const isCilium = policyEngines[environment.policyEngine.value].usesCiliumSettings
  return {
    view: pluginViewOf(context),
    ciliumLabels: isCilium ? ciliumSettingsOf(cluster).labels : undefined,
    tunnelAddresses(name) {
      const node = cluster.nodes.get(name)
      return node === undefined ? [] : tunnelAddressesOf(cluster, node).map(printIp)
    },
  }
}
