/** The digest on the last line of each printed rule. It tells a rule that Portolan printed from one that a person has added or changed. */

import { sha256Hex } from '#base/hash'
import { recordOf, recordsIn } from '#base/json'
import { refOf } from '#objects/model/meta'
import { directions } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { findNode, parseNode } from '#policies/files/edit-yaml'
import { splitDocuments } from '#policies/files/parse-policies'
import { findPolicyPlace } from '#policies/files/policy-files'
import type { CommentedRule } from '#policies/rules/policy-text'
import type { PolicyFolder } from './target'

/** The digest also gives each rule a last line of its own. Git would keep the equal last lines of two conflicting rules only once. */
export function withDigest(rule: CommentedRule): CommentedRule {
  return { ...rule, mark: digestOf(rule.rule) }
}

function digestOf(rule: unknown): string {
  return sha256Hex(JSON.stringify(rule), 4).toLowerCase()
}

/**
 * Returns the paths of the rules of a policy that still have the content of their digest, such as `spec.ingress[0]`.
 * It is undefined for a policy without any digest, as releases before 0.8.0 printed it.
 */
export function printedRulesOf(folder: PolicyFolder, policy: EditablePolicy): ReadonlySet<string> | undefined {
  const place = findPolicyPlace(folder.files, folder.parsed, refOf(policy.meta))
  if (place === undefined) return undefined
  const text = splitDocuments(folder.files.get(place.file) ?? '')[place.document] ?? ''
  const digests = new Set([...text.matchAll(/# rule ([\da-f]{4})\b/g)].map(([, digest]) => digest))
  if (digests.size === 0) return undefined
  const spec = recordOf(findNode(parseNode(text), [...place.root, 'spec'])?.toJSON())
  return new Set(
    directions.flatMap((direction) =>
      recordsIn(spec[direction]).flatMap((rule, at) => (digests.has(digestOf(rule)) ? `spec.${direction}[${at}]` : [])),
    ),
  )
}
