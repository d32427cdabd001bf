/** The evidence of a decision is in the comment of its rule. Its line has it only while no rule does. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { refOf } from '#objects/model/meta'
import type { LineFacts } from '#policies/access/access-line'
import { evidenceInText } from '#policies/files/older-rules'
import type { NamespaceLines } from '#policies/store/permits'
import { withFacts } from '#policies/store/permits'
import type { PolicyFolder } from './target'
import { policiesOfFolder } from './target'

/** Returns the evidence in the comments of a namespace's rules, by the id of each decision that has a comment. */
export const evidenceInRules = memoize(
  (folder: Pick<PolicyFolder, 'namespace' | 'parsed' | 'files'>): ReadonlyMap<string, string | undefined> => {
    const paths = new Set(
      policiesOfFolder(folder).map(({ meta }) => folder.parsed.manifests.get(printRef(refOf(meta)))?.origin.file ?? ''),
    )
    return new Map([...paths].flatMap((path) => evidenceInText(folder.files.get(path) ?? '')))
  },
)

export function withEvidence(folder: PolicyFolder, { permits, notes }: NamespaceLines): NamespaceLines {
  const evidence = evidenceInRules(folder)
  const withSeen = (facts: LineFacts): LineFacts => {
    const seen = evidence.get(facts.id) ?? facts.seen
    return seen === facts.seen ? facts : { ...facts, seen }
  }
  return { permits: withFacts(permits, withSeen), notes }
}
