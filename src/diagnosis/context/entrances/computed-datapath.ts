/** The datapaths as the objects imply them, without the rules or the state of any node. */
import { buildCiliumNetwork, type CiliumNetwork, type NetworkOptions } from '#network/cilium/path/cilium-network'
import { findCiliumPath } from '#network/cilium/path/find-path'
import { findKubeProxyPath } from '#network/kube-proxy/path/find-path'
import { createPathContext, type PathContext, type PathSettings } from '#network/kube-proxy/path/path-context'
import { kubeProxyTranslator } from '#network/kube-proxy/path/translate-on-node'
import type { PacketPath, PathQuery } from '#objects/model/path'
import { type Context, memoizePerObjects } from '../context'
import type { Datapath } from '../environment/detect-environment'
import { slicesOf } from '../environment/endpoint-slices'
import { ciliumOptions, proxySettings } from '../environment/engine-settings'
import { preparedPoliciesOf } from '../prepared-policies'
import { withLoopbackNodePort } from './loopback-node-port'

export function walkComputed(context: Context, datapath: Datapath, question: PathQuery): PacketPath {
  const path =
    datapath === 'cilium'
      ? findCiliumPath(sharedCiliumNetwork(context), question)
      : findKubeProxyPath(kubeProxyOf(context), question)
  return withLoopbackNodePort(context, question, path, context.environment.kubeProxyMode.value === 'ipvs')
}

export function kubeProxySettings(context: Context, datapath: PathSettings['datapath']): PathSettings {
  const { cluster, environment } = context
  return {
    cluster,
    slices: slicesOf(context).value,
    datapath,
    settings: proxySettings(context),
    layout: environment.nftablesLayout.value,
    serviceCidrs: environment.serviceCidrs.value,
    policies: preparedPoliciesOf(context).base,
    seed: 1,
  }
}

const kubeProxyOf = memoizePerObjects((context): PathContext => {
  const datapath = context.environment.kubeProxyMode.value === 'nftables' ? 'nftables' : 'iptables'
  return createPathContext(kubeProxySettings(context, datapath))
})

export function ciliumNetworkOf(context: Context, devices?: NetworkOptions['devices']): CiliumNetwork {
  return buildCiliumNetwork(context.cluster, {
    slices: slicesOf(context).value,
    cilium: ciliumOptions(context),
    kubeProxy: (node, way, packet) => kubeProxyTranslator(kubeProxyOf(context))(node, way, packet),
    ...(devices && { devices }),
  })
}

export const sharedCiliumNetwork = memoizePerObjects((context) => ciliumNetworkOf(context))
