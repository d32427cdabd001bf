/** The digest after each printed rule, or after each peer of a shared one. It tells them from those that a person has added or changed. */

import { sha256Hex } from '#base/hash'
import { type JsonRecord, recordOf, recordsIn } from '#base/json'
import { refOf } from '#objects/model/meta'
import { directions } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { joinPeers, peerList } from '#policies/files/compact-yaml'
import { findNode, parseNode } from '#policies/files/edit-yaml'
import { splitDocuments } from '#policies/files/parse-policies'
import { findPolicyPlace } from '#policies/files/policy-files'
import type { CommentedRule } from '#policies/rules/policy-text'
import type { PolicyFolder } from './target'

/** Joins the rules that can share their port, and gives each rule or peer its digest. */
export function withDigests(rules: readonly CommentedRule[]): readonly CommentedRule[] {
  return joinPeers(
    rules.map((one) => ({ ...one, mark: digestOf(one.rule, ofRule) })),
    (rule) => digestOf(rule, ofPeer),
  )
}

/** The digits of a digest. A rule can have thousands of peers, and a typed one must not match any of theirs by chance. */
const [ofRule, ofPeer] = [4, 8]

function digestOf(rule: unknown, digits: number): string {
  return sha256Hex(JSON.stringify(rule), digits).toLowerCase()
}

/**
 * Returns the paths of the rules and the peers of a policy that still have the content of their digest, such as `spec.ingress[0]`.
 * It is undefined for a policy without any digest, as releases before 0.8.0 printed it.
 */
export function printedRulesOf(folder: PolicyFolder, policy: EditablePolicy): ReadonlySet<string> | undefined {
  const place = findPolicyPlace(folder.files, folder.parsed, refOf(policy.meta))
  if (place === undefined) return undefined
  const text = splitDocuments(folder.files.get(place.file) ?? '')[place.document] ?? ''
  const digests = new Set([...text.matchAll(/# rule ([\da-f]+)\b/g)].map(([, digest]) => digest))
  if (digests.size === 0) return undefined
  const spec = recordOf(findNode(parseNode(text), [...place.root, 'spec'])?.toJSON())
  const printedPathsOf = (rule: JsonRecord, path: string): readonly string[] => {
    if (digests.has(digestOf(rule, ofRule))) return [path]
    const key = Object.keys(rule).find((one) => peerList.test(one)) ?? ''
    return recordsIn(rule[key]).flatMap((peer, at) =>
      digests.has(digestOf({ ...rule, [key]: [peer] }, ofPeer)) ? `${path}.${key}[${at}]` : [],
    )
  }
  return new Set(
    directions.flatMap((direction) =>
      recordsIn(spec[direction]).flatMap((rule, at) => printedPathsOf(rule, `spec.${direction}[${at}]`)),
    ),
  )
}
