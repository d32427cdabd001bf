/** Finds CIDRs in one rule that contain each other or allow what another one excludes. */
import type { Finding } from '#base/finding'
import { containsPrefix, type Prefix, parsePrefixOrIp, prefixesOverlap, printPrefix } from '#base/prefix'
import { type CiliumRuleEntry, ciliumSections } from '#objects/model/cilium-policy'
import type { Cluster } from '#objects/model/cluster'
import { locationOf, type Meta } from '#objects/model/meta'
import { lintFinding } from '../findings'

type Range = { readonly path: string; readonly cidr: Prefix; readonly except: readonly Prefix[] }

export function lintCidrs({ networkPolicies, tierPolicies, ciliumPolicies }: Cluster): readonly Finding[] {
  const ofNetwork = [...networkPolicies.values()].flatMap(({ meta, ingress, egress }) =>
    [...ingress, ...egress].flatMap(({ peers }) =>
      lintRule(
        meta,
        peers.flatMap((peer) => (peer.kind === 'ipBlock' ? [peer] : [])),
      ),
    ),
  )
  const ofTiers = [...tierPolicies.values()].flatMap(({ meta, ingress, egress }) =>
    [...ingress, ...egress].flatMap(({ peers }) =>
      lintRule(
        meta,
        peers.flatMap((peer) =>
          peer.kind === 'networks' ? peer.cidrs.map((cidr) => ({ path: peer.path, cidr, except: [] })) : [],
        ),
      ),
    ),
  )
  const ofCilium = [...ciliumPolicies.values()].flatMap(({ meta, specs }) =>
    specs.flatMap(({ sections }) =>
      ciliumSections.flatMap((section) => (sections[section] ?? []).flatMap((one) => lintRule(meta, rangesOf(one)))),
    ),
  )
  return [...ofNetwork, ...ofTiers, ...ofCilium]
}

function rangesOf({ cidrs = [], cidrSets = [] }: CiliumRuleEntry): readonly Range[] {
  const plain = cidrs.flatMap(({ path, text }) => rangeOf(path, text, []))
  const sets = cidrSets.flatMap(({ path, cidr, except }) =>
    cidr === undefined
      ? []
      : rangeOf(
          path,
          cidr,
          except.map(({ text }) => text),
        ),
  )
  return [...plain, ...sets]
}

function rangeOf(path: string, text: string, except: readonly string[]): readonly Range[] {
  const cidr = parsePrefixOrIp(text)
  if (cidr === undefined) return []
  return [{ path, cidr, except: except.flatMap((hole) => parsePrefixOrIp(hole) ?? []) }]
}

/** Of two equal CIDRs, the later one is reported. */
function lintRule(meta: Meta, ranges: readonly Range[]): readonly Finding[] {
  const source = locationOf(meta)
  return ranges.flatMap((inner, at) => {
    const outer = ranges.find(
      (other, place) => place !== at && holds(other, inner) && (place < at || !holds(inner, other)),
    )
    if (outer !== undefined) {
      const message = `${printPrefix(inner.cidr)} is contained in ${printPrefix(outer.cidr)} of the same rule, and adds nothing`
      return [
        lintFinding('policy.overlapping-ranges', source, {
          message,
          path: inner.path,
          hint: `delete ${printPrefix(inner.cidr)}`,
        }),
      ]
    }
    const ineffective = inner.except.flatMap((hole) => {
      const other = ranges.find((one, place) => place !== at && prefixesOverlap(one.cidr, hole) && !isOut(one, hole))
      return other === undefined ? [] : [{ hole, other }]
    })
    return ineffective.map(({ hole, other }): Finding => {
      const message = `the exception ${printPrefix(hole)} has no effect where ${printPrefix(other.cidr)} of the same rule allows it`
      // A smaller range inside an exception is the usual way to allow the internet and one private host.
      const isCancelled = containsPrefix(other.cidr, hole)
      const hint = isCancelled
        ? 'delete the exception, or add it to both ranges if that traffic must be denied'
        : `nothing is needed if ${printPrefix(other.cidr)} is meant to be allowed`
      const finding = lintFinding('policy.overlapping-ranges', source, { message, path: inner.path, hint })
      return isCancelled ? finding : { ...finding, severity: 'info' }
    })
  })
}

function isOut({ except }: Range, hole: Prefix): boolean {
  return except.some((own) => containsPrefix(own, hole))
}

function holds(outer: Range, inner: Range): boolean {
  if (!containsPrefix(outer.cidr, inner.cidr)) return false
  return outer.except.every((hole) => !prefixesOverlap(hole, inner.cidr) || isOut(inner, hole))
}
