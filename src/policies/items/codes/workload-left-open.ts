/** `workload-left-open`: release 0.7.0 left a workload open with rules for every port, at the workload and at its neighbors. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { CompiledPolicy, PolicyRule } from '#network/policy/rules/policy-rule'
import type { Assessed, NamespaceFiles } from '#policies/assessment/namespace-view'
import { findPolicyPlace, lineOfField } from '#policies/files/policy-files'
import { itemId } from '#policies/store/item-id'
import { acceptance, removal } from '../choices'
import type { AnySituation, Item, RulePart } from '../item'
import { distinct, keyOfPart, pathOfRule } from '../rule-parts'

export type WorkloadLeftOpen = { readonly kind: 'workload-left-open' }

/** Replaces the items of single rules among `others`. */
export function withLeftOpenItems<Situation extends AnySituation>(
  assessed: NamespaceFiles & Pick<Assessed, 'decisions' | 'policies'>,
  others: readonly Item<Situation>[],
): readonly Item<Situation | WorkloadLeftOpen>[] {
  const found = assessed.policies
    .filter((policy) => hasRemark(assessed, policy))
    .flatMap((policy) =>
      policy.rules.filter(isForEveryPort).flatMap((rule) => {
        const owner = ownerOfRule(assessed, policy, rule)
        return owner === undefined ? [] : { owner, part: { policy, path: pathOfRule(rule) } }
      }),
    )
  const replaced = new Set<Item>()
  const items = [...groupBy(found, ({ owner }) => owner)].map(([owner, own]): Item<WorkloadLeftOpen> => {
    const parts = distinct(own.map(({ part }) => part))
    const isAmong = (part: RulePart): boolean => parts.some((one) => keyOfPart(part).startsWith(keyOfPart(one)))
    const ofRules = others.filter((item) => !item.isDecidedByNeed && item.parts.length > 0 && item.parts.every(isAmong))
    for (const item of ofRules) replaced.add(item)
    return {
      id: itemId('open', assessed.namespace, `left open ${owner}`),
      kind: 'open',
      section: 'open',
      title: `${assessed.namespace}/${owner} is left open on every port`,
      situation: { kind: 'workload-left-open' },
      facts: [],
      choices: [acceptance, removal(parts.length, true)],
      connections: [],
      parts,
    }
  })
  return [
    ...others.filter((item) => !replaced.has(item)),
    ...items.filter(({ id }) => !assessed.decisions.byId.has(id)),
  ]
}

const remark = /# (\S+) is left open until its first run/

function hasRemark({ parsed, files }: Pick<Assessed, 'files' | 'parsed'>, { source }: CompiledPolicy): boolean {
  return remark.test(files.get(parsed.manifests.get(printRef(source.object))?.origin.file ?? '') ?? '')
}

function isForEveryPort({ action, ports }: PolicyRule): boolean {
  return (
    action === 'allow' &&
    ports !== 'any' &&
    ports.some((port) => port.kind === 'range' && port.range.to - port.range.from >= 65_534)
  )
}

/** The comment above the rule names the workload, also after that was deleted. */
function ownerOfRule(
  { parsed, files }: Pick<Assessed, 'files' | 'parsed'>,
  policy: CompiledPolicy,
  rule: PolicyRule,
): string | undefined {
  const place = findPolicyPlace(files, parsed, policy.source.object)
  if (place === undefined) return undefined
  const above = (files.get(place.file) ?? '').split('\n').slice(0, lineOfField(files, place, pathOfRule(rule)) - 1)
  const comments = above.slice(above.findLastIndex((line) => !line.trimStart().startsWith('#')) + 1)
  return remark.exec(comments.join('\n'))?.[1]
}
