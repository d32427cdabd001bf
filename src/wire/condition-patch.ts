/** The controller's conditions for an object, as a server-side apply body or a status file. */

import { isRecord } from '#base/json'
import { validateAgainstSchema } from '#objects/manifests/kinds/validate-against-schema'
import {
  conditionsSchema,
  type KindWithConditions,
  kindsWithConditions,
} from '#objects/model/traffic-policy/condition-schema'
import {
  type SpecProblem,
  trafficGroup,
  trafficKinds,
  trafficVersion,
} from '#objects/model/traffic-policy/traffic-policy'
import type { TrafficPolicyBindingStatus } from '#objects/model/traffic-policy/traffic-policy-binding-schema'
import type { StatusObject } from './status-file'

export const controllerFieldManager = 'portolan-controller'

type Conditions = NonNullable<TrafficPolicyBindingStatus['conditions']>

export type ConditionPatch = {
  readonly apiVersion: string
  readonly kind: KindWithConditions
  readonly metadata: StatusObject
  readonly status: { readonly conditions: Conditions }
}

export function printConditionPatch(
  kind: KindWithConditions,
  { namespace, name, uid }: StatusObject,
  conditions: Conditions,
): ConditionPatch {
  return {
    apiVersion: `${trafficGroup}/${trafficVersion}`,
    kind,
    metadata: { namespace, name, ...(uid !== undefined && { uid }) },
    status: { conditions },
  }
}

/** The file's path in the status directory: `portolan-controller/PLURAL/NAMESPACE/NAME.json`. */
export function conditionFilePath({ kind, metadata }: Pick<ConditionPatch, 'kind' | 'metadata'>): string {
  const plural = trafficKinds.find((one) => one.kind === kind)?.plural ?? ''
  return `${controllerFieldManager}/${plural}/${metadata.namespace}/${metadata.name}.json`
}

/** The name becomes part of a path, so it must not allow traversal. */
function isFileName(name: unknown): name is string {
  return typeof name === 'string' && name !== '' && name !== '.' && name !== '..' && !/[/\0]/.test(name)
}

export type ParsedConditionPatch =
  | { readonly kind: 'patch'; readonly patch: ConditionPatch }
  | { readonly kind: 'refused'; readonly problems: readonly SpecProblem[] }

/** `value` is the file's parsed JSON. */
export function readConditionPatch(value: unknown): ParsedConditionPatch {
  const { kind, metadata, status } = isRecord(value) ? value : {}
  const { namespace, name, uid } = isRecord(metadata) ? metadata : {}
  const evaluated = kindsWithConditions.find((one) => one === kind)
  if (evaluated === undefined || !isFileName(namespace) || !isFileName(name)) {
    const message = 'it does not name an object that the controller manages'
    return { kind: 'refused', problems: [{ path: 'metadata', message, hint: 'delete the file' }] }
  }
  const problems: SpecProblem[] = []
  const given = isRecord(status) ? status.conditions : undefined
  const conditions = validateAgainstSchema(conditionsSchema, given, 'status.conditions', {
    problems: problems,
    isStrict: false,
  })
  if (problems.length > 0) return { kind: 'refused', problems: problems }
  const object = { namespace, name, ...(typeof uid === 'string' && { uid }) }
  return { kind: 'patch', patch: printConditionPatch(evaluated, object, conditions as Conditions) }
}
