/** Removes what can be secret from the objects that go into an archive. */

import { isRecord } from '#base/json'
import { isNetworkPolicyKind } from '#manifests/gaps/foreign-policy'
import type { RawObject, RawRecord } from '#manifests/text/raw-object'
import { type ComponentRow, components } from '#model/platforms'
import { clusterKinds, optionalClusterKinds, unsupportedClusterKinds } from './cluster/kinds'

const readKinds = [clusterKinds, unsupportedClusterKinds, optionalClusterKinds].flatMap((kinds) => [...kinds.values()])

/** Removes sensitive fields. Returns undefined for Secrets, other applications' ConfigMaps and every kind that Portolan does not read. */
export function redactObject({ kind, apiVersion, value }: RawObject): RawRecord | undefined {
  const { name, namespace } = isRecord(value.metadata) ? value.metadata : { name: undefined, namespace: undefined }
  const isRead = readKinds.some((one) => one.kind === kind && one.names?.some((own) => own.name === name) !== false)
  if (!isRead && !isNetworkPolicyKind(kind, apiVersion)) return undefined
  // Only warnings about Services are read, and other Events can quote anything.
  if (kind === 'Event' && !(isRecord(value.involvedObject) && value.involvedObject.kind === 'Service')) return undefined
  // Keep the arguments of network components, because Portolan reads their settings from them.
  const keepsArguments =
    typeof namespace === 'string' &&
    /^kube-(system|flannel)$/.test(namespace) &&
    /^(kube-proxy|kube-flannel|kube-router|node-local-dns|nodelocaldns|cilium|aws-node)/.test(String(name))
  return { kind, ...(apiVersion !== '' && { apiVersion }), ...(redact(value, keepsArguments) as RawRecord) }
}

/** These fields hold free text, commands or HTTP headers. */
const removedFields = new Set(['managedFields', 'httpHeaders', 'exec', 'lifecycle', 'lastState', 'terminated'])

/** The variables from which Portolan reads a setting of a network component. */
const settingVariables = Object.values<ComponentRow>(components).flatMap(({ flagVariable }) => flagVariable?.[1] ?? [])

function redactVariable({ name, value }: RawRecord): RawRecord {
  return settingVariables.includes(String(name)) ? { name, value } : { name }
}

function redact(value: unknown, keepsArguments: boolean): unknown {
  if (Array.isArray(value)) return value.map((item) => redact(item, keepsArguments))
  if (!isRecord(value)) return value
  const isContainer = typeof value.name === 'string' && ['image', 'env', 'args', 'command'].some((key) => key in value)
  const fields = Object.entries(value).flatMap(([key, field]): (readonly [string, unknown])[] => {
    if (removedFields.has(key) && typeof field === 'object') return []
    if (key === 'env' && Array.isArray(field)) return [[key, field.filter(isRecord).map(redactVariable)]]
    if (isContainer && !keepsArguments && (key === 'args' || key === 'command') && Array.isArray(field)) return []
    // Tools such as kubectl apply keep a copy of the manifest in an annotation.
    if (key === 'annotations' && isRecord(field))
      return [
        [
          key,
          Object.fromEntries(
            Object.entries(field).filter(
              ([, text]) => !/\b(env|args|command|containers|data)\\?"?\s*:/.test(String(text)),
            ),
          ),
        ],
      ]
    return [[key, redact(field, keepsArguments)]]
  })
  return Object.fromEntries(fields)
}
