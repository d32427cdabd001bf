/** What the network plugin does in the moment between the start of a pod and the programming of its rules. */

import type { Context } from '../context'
import { platformOf } from './detect-platform'
import { policyAgentOf } from './deviations'
import { policySupportOf } from './plugin-view'

export const newClientRemedy = 'retry the call, or wait a few seconds before the first one'

/** `text` is a clause. Without `isCertain`, the input does not show the plugin. */
export type NewClientDelay = { readonly text: string; readonly isCertain: boolean }

/**
 * Describes how a closed server treats a new client pod, if that can fail its call.
 * A plugin that drops the first packet only delays the call, because TCP sends it again.
 */
export function delayOfNewClients({ cluster }: Context): NewClientDelay | undefined {
  const { enforcement } = platformOf(cluster)
  if (enforcement.kind === 'unknown')
    return { text: 'some network plugins refuse a new pod at a closed server for a moment', isCertain: false }
  const agent = enforcement.kind === 'enforced' ? enforcement.agents.find(({ rejects }) => rejects) : undefined
  return agent && { text: `${agent.title} refuses a new pod at a closed server for a moment`, isCertain: true }
}

/** The plugin lets a new pod call anything until it has programmed the pod's own rules. */
export type OpenStart = {
  readonly plugin: string
  /** The setting that closes such a pod. */
  readonly setting: string
  /** What else that setting does. */
  readonly cost: string
}

export function openStartOf(context: Context): OpenStart | undefined {
  const { title, mode } = policyAgentOf(context.cluster) ?? {}
  if (title === undefined || mode === undefined || policySupportOf(context).newPod !== 'allowed') return undefined
  return { plugin: title, setting: mode.setting, cost: mode.cost }
}

export function describeOpenStart({ plugin, setting, cost }: OpenStart): readonly string[] {
  return [`a new pod → anything, until ${plugin} has programmed its rules`, `${setting} closes that, but ${cost}`]
}
