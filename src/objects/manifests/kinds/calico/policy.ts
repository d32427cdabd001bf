/** Parses Calico's NetworkPolicy and GlobalNetworkPolicy, and their staged forms. */
import { describeValue } from '#objects/manifests/text/raw-object'
import { type CalicoPolicy, calicoGroups, calicoLabels, type StagedPolicy } from '#objects/model/calico'
import { type CalicoSelector, selectorKeys } from '#objects/model/calico-selector'
import { keyOf, type Meta } from '#objects/model/meta'
import { enumAt, type Fields, flagAt, hasField, mapAt, mapsAt, nameAt, rootFields, textsAt } from '../fields'
import { parseNetworkPolicy } from '../policy/network-policy'
import { checkUnknownFields, parseUnlessRejected, reportRejection } from '../policy/policy-validation'
import { parseCalicoRule, selectorAt } from './rule'

const commonFields = 'tier order selector serviceAccountSelector types ingress egress performanceHints'.split(' ')
const globalFields = ['namespaceSelector', 'doNotTrack', 'preDNAT', 'applyOnForward']

/** Returns undefined for a policy that Calico rejects. */
export function parseCalicoPolicy(root: Fields, meta: Meta, group: string): CalicoPolicy | undefined {
  return parseUnlessRejected(root, () => {
    checkUnknownFields(root, ['apiVersion', 'kind', 'metadata', 'spec', 'status'])
    const spec = mapAt(root, 'spec')
    const stagedFields = meta.kind.startsWith('Staged') ? ['stagedAction'] : []
    checkUnknownFields(spec, [...commonFields, ...(meta.namespace === '' ? globalFields : []), ...stagedFields])
    const ingress = mapsAt(spec, 'ingress').map(parseCalicoRule)
    const egress = mapsAt(spec, 'egress').map(parseCalicoRule)
    const tier = nameAt(spec, 'tier')
    const policy = {
      meta,
      group,
      // The CRD fills in the default tier, and an applied policy must equal its file.
      tier: tier === 'default' ? undefined : tier,
      order: orderAt(spec),
      selector: selectorAt(spec, 'selector'),
      namespaceSelector: meta.namespace === '' ? selectorAt(spec, 'namespaceSelector') : undefined,
      accountSelector: selectorAt(spec, 'serviceAccountSelector'),
      directions: parseTypes(spec) ?? defaultTypes(group, { ingress, egress }),
      ingress,
      egress,
      stage: parseStage(spec),
      appliesOnForward: flagAt(spec, 'applyOnForward') === true,
    }
    if (policy.stage !== 'filter' && !policy.appliesOnForward)
      reportRejection(spec, policy.stage, {
        problem: `${policy.stage} requires applyOnForward`,
        hint: 'set it to true',
      })
    return { ...policy, labelKeys: labelKeysOf(policy) }
  })
}

/** Identifies a policy in both API groups. Before 3.32, a stored name starts with its tier. */
export function calicoPolicyKey({ namespace, name }: Meta, tier = 'default'): string {
  return keyOf({ namespace, name: name.startsWith(`${tier}.`) ? name : `${tier}.${name}` })
}

export function parseStagedPolicy(root: Fields, meta: Meta, group: string): StagedPolicy | undefined {
  const spec = mapAt(root, 'spec')
  const action = enumAt(spec, 'stagedAction', ['Set', 'Delete', 'Learn', 'Ignore'])
  if (action === 'Ignore') return undefined
  const staged = { kind: 'staged', meta } as const
  if (meta.kind !== 'StagedKubernetesNetworkPolicy') {
    const policy = parseCalicoPolicy(root, meta, group)
    const key = calicoPolicyKey(meta, policy?.tier)
    return policy && { ...staged, key, api: 'calico', policy: action === 'Delete' ? undefined : policy }
  }
  const { stagedAction: _, ...rest } = spec.values
  const values = { ...root.values, apiVersion: 'networking.k8s.io/v1', spec: { podSelector: {}, ...rest } }
  const policy = parseNetworkPolicy(rootFields(root.reading, values), meta)
  return policy && { ...staged, key: keyOf(meta), api: 'kubernetes', policy: action === 'Delete' ? undefined : policy }
}

export function orderAt(spec: Fields): number | undefined {
  const { order } = spec.values
  if (typeof order === 'number' && !Number.isNaN(order)) return order
  if (hasField(spec, 'order')) reportRejection(spec, 'order', { problem: `${describeValue(order)} is not a number` })
  return undefined
}

function parseStage(spec: Fields): CalicoPolicy['stage'] {
  return (['doNotTrack', 'preDNAT'] as const).find((key) => flagAt(spec, key) === true) ?? 'filter'
}

function parseTypes(spec: Fields): CalicoPolicy['directions'] | undefined {
  const types = textsAt(spec, 'types')
  for (const type of types.filter((one) => one !== 'Ingress' && one !== 'Egress'))
    reportRejection(spec, 'types', { problem: `${describeValue(type)} is not Ingress or Egress` })
  return types.length === 0 ? undefined : [...new Set(types)].map((type) => (type === 'Egress' ? 'egress' : 'ingress'))
}

/** Only the v3 API fills in `types`. Felix applies a stored policy without them to both directions. */
function defaultTypes(group: string, rules: Pick<CalicoPolicy, 'ingress' | 'egress'>): CalicoPolicy['directions'] {
  if (group === calicoGroups[0]) return ['ingress', 'egress']
  if (rules.egress.length === 0) return ['ingress']
  return rules.ingress.length === 0 ? ['egress'] : ['ingress', 'egress']
}

function labelKeysOf(policy: Omit<CalicoPolicy, 'labelKeys'>): readonly string[] {
  const entities = [...policy.ingress, ...policy.egress].flatMap(({ source, destination }) => [source, destination])
  const prefixed = (selector: CalicoSelector | undefined, prefix: string): readonly string[] =>
    selectorKeys(selector).map((key) => prefix + key)
  const keys = [
    ...[policy, ...entities].flatMap(({ selector, namespaceSelector, accountSelector }) => [
      ...selectorKeys(selector),
      ...prefixed(namespaceSelector, calicoLabels.namespacePrefix),
      ...prefixed(accountSelector, calicoLabels.accountPrefix),
    ]),
    ...entities.flatMap(({ notSelector }) => selectorKeys(notSelector)),
  ]
  const usesAccounts =
    entities.some(({ accountNames }) => accountNames.length > 0) ||
    keys.some((key) => key.startsWith(calicoLabels.accountPrefix))
  return [...new Set(usesAccounts ? [...keys, calicoLabels.account] : keys)]
}
