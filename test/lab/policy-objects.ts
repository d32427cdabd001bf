/** Traffic policy objects for lab tests, in the default namespace, and a binding's status. */
import type { Json } from './control-plane'
import { eventually } from './eventually'
import type { Lab } from './lab'

export const trafficApi = '/apis/portolan.dev/v1alpha1/namespaces/default'

export function trafficObject(kind: string, name: string, spec: object): object {
  return { apiVersion: 'portolan.dev/v1alpha1', kind, metadata: { name }, spec }
}

export function allowPort(name: string, port: number): object {
  const match = { protocols: ['TCP'], destinationPorts: [{ from: port }] }
  return trafficObject('TrafficPolicy', name, { rules: [{ name: 'open', action: 'Allow', match }] })
}

/** An attachment, a binding and a policy of the same name that allow one inbound port. */
export function boundPolicy(name: string, port: number): object[] {
  return [
    allowPort(name, port),
    trafficObject('VPCAttachment', name, {}),
    trafficObject('TrafficPolicyBinding', name, { vpcAttachmentRef: { name }, ingressPolicyRef: { name } }),
  ]
}

export const optIn = (attachment: string) => ({ 'portolan.dev/attachment': attachment })

/** Waits until the binding's Enforcing condition has the reason, and returns the condition. */
export function waitForEnforcing(lab: Lab, name: string, reason = 'Enforcing'): Promise<Json> {
  return eventually(`binding ${name} to be ${reason}`, async () => {
    const { status } = await lab.api('GET', `${trafficApi}/trafficpolicybindings/${name}`)
    const condition = status.conditions.find(({ type }: Json) => type === 'Enforcing')
    if (condition.reason !== reason) throw new Error(JSON.stringify(status))
    return condition
  })
}
