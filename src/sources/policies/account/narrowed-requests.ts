/** Finds the rules of a Cilium policy that keep their peers and ports, and admit fewer requests. The review evaluates only connections. */

import { type JsonRecord, recordOf, recordsIn, sortedJson } from '#base/json'
import type { ObjectDifference, RenderedObject } from './differing-objects'

/** `limits` has the admitted entries of each field that limits the requests, such as `serverNames`. */
type PortRule = { readonly key: string; readonly limits: ReadonlyMap<string, readonly string[]> }

/** Returns the names of the fields that are new, or that have lost an entry. */
export function narrowedRequestFields({ before, after }: ObjectDifference): readonly string[] {
  const later = portRulesOf(after)
  const fields = portRulesOf(before).flatMap((old) => {
    const narrowed = later.filter(({ key }) => key === old.key).map((next) => narrowedFieldsOf(old, next))
    return narrowed.some((own) => own.length === 0) ? [] : narrowed.flat()
  })
  return [...new Set(fields)]
}

function narrowedFieldsOf(old: PortRule, next: PortRule): readonly string[] {
  return [...next.limits]
    .filter(([field, entries]) => !old.limits.get(field)?.every((entry) => entries.includes(entry)))
    .map(([field]) => field)
}

function portRulesOf(version: RenderedObject | undefined): readonly PortRule[] {
  const { spec, specs } = version?.object.value ?? {}
  return recordsIn([spec, specs].flat()).flatMap((own) =>
    (['ingress', 'egress'] as const).flatMap((direction) =>
      recordsIn(own[direction]).flatMap(({ toPorts, ...peers }) =>
        recordsIn(toPorts).flatMap((entry) =>
          recordsIn(entry.ports).map(({ port, endPort }) => ({
            key: sortedJson([direction, peers, String(port), endPort ?? null]),
            limits: limitsOf(entry),
          })),
        ),
      ),
    ),
  )
}

/** The rules for DNS queries are evaluated, and an empty rule admits every request. */
function limitsOf({ rules, serverNames }: JsonRecord): PortRule['limits'] {
  const { http, kafka, l7 } = recordOf(rules)
  const fields = Object.entries({ serverNames, 'rules.http': http, 'rules.kafka': kafka, 'rules.l7': l7 })
  return new Map(
    fields
      .map(([field, list]) => [field, (Array.isArray(list) ? list : []).map((one) => sortedJson(one))] as const)
      .filter(([, entries]) => entries.length > 0 && !entries.includes('{}')),
  )
}
