/** Lists the fields of Flux and Argo CD objects that change only how, or how often, they deploy. */

import { isRecord } from '#base/json'

/** Each is a path below `spec`. */
const harmlessFields: ReadonlySet<string> = new Set([
  ...['interval', 'retryInterval', 'timeout', 'wait', 'waitStrategy', 'suspend', 'dependsOn', 'force'],
  ...['healthChecks', 'healthCheckExprs', 'serviceAccountName', 'decryption', 'deletionPolicy', 'prune'],
  ...['install', 'upgrade', 'test', 'rollback', 'uninstall', 'maxHistory', 'persistentClient', 'driftDetection'],
  ...['chart.spec.interval', 'chart.spec.reconcileStrategy', 'chart.spec.verify'],
  ...['secretRef', 'certSecretRef', 'proxySecretRef', 'provider', 'verify', 'insecure'],
  ...['project', 'syncPolicy', 'ignoreDifferences', 'info', 'revisionHistoryLimit'],
])

/** Returns the `spec` of a deployer or of its source without those fields. */
export function withoutHarmlessFields(spec: unknown, path = ''): unknown {
  if (!isRecord(spec) || !['', 'chart.', 'chart.spec.'].includes(path)) return spec
  const kept = Object.entries(spec).filter(([key]) => !harmlessFields.has(path + key))
  return Object.fromEntries(kept.map(([key, value]) => [key, withoutHarmlessFields(value, `${path}${key}.`)]))
}
