/** A denied port splits an allowed range. The parts are one decision, which is in use if any of them is. */

import { memoize } from '#base/memoize'
import type { CompiledPolicy, PolicyRule, PortMatch } from '#network/policy/rules/policy-rule'
import type { Access, AccessPort } from '#policies/access/access'
import { allowedBy } from '#policies/access/access-line'
import { containsPorts, within } from '#policies/access/beyond'
import type { Assessed } from '#policies/assessment/namespace-view'
import { portRangeOf } from '#policies/decisions/waits'
import type { Decisions } from '#policies/store/decisions'
import { accessOfParts } from './part-access'

export function isPartOfUsedPorts(
  view: Assessed,
  { policy, rule }: { readonly policy: CompiledPolicy; readonly rule: PolicyRule },
  port: PortMatch,
  isUsed: (path: string) => boolean,
): boolean {
  if (port.kind !== 'range' || rule.ports === 'any') return false
  const asAccess = (one: PortMatch): readonly AccessPort[] =>
    one.kind === 'range' ? [{ kind: 'numbers', protocol: one.protocol ?? 'TCP', ...one.range }] : []
  const used = rule.ports.filter(({ path }) => isUsed(path)).flatMap(asAccess)
  const [own] = accessOfParts(view.workspace, [{ policy, path: port.path }])
  if (own === undefined || used.length === 0) return false
  return storedPortRanges(view.decisions).some(
    (range) => within([own], [range]).length > 0 && used.some((other) => containsPorts(range.ports, [other])),
  )
}

const storedPortRanges = memoize(({ access }: Decisions): readonly Access[] =>
  allowedBy(access.lines.filter((line) => portRangeOf([line]) !== undefined)).flatMap((one) =>
    one.ports.map((port) => ({ ...one, ports: [port] })),
  ),
)
