/** The evidence of a decision is in the comment of its rule. Its line has it only while no rule does. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { refOf } from '#objects/model/meta'
import type { LineFacts } from '#policies/access/access-line'
import { evidenceInText } from '#policies/files/rule-marks'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import type { PolicyFolder } from './target'
import { policiesOfFolder } from './target'

type RuleEvidence = ReadonlyMap<string, string | undefined>

/** Returns the evidence in the comments of a namespace's rules, by the id of each decision that has a comment. */
export function evidenceInRules(folder: Pick<PolicyFolder, 'namespace' | 'parsed' | 'files'>): RuleEvidence {
  return getOrAdd(knownEvidence(folder.parsed), folder.namespace, () => {
    const paths = new Set(
      policiesOfFolder(folder).map(({ meta }) => folder.parsed.manifests.get(printRef(refOf(meta)))?.origin.file ?? ''),
    )
    return new Map([...paths].flatMap((path) => evidenceInText(folder.files.get(path) ?? '')))
  })
}

const knownEvidence = memoize((_parsed: PolicyFolder['parsed']) => new Map<string, RuleEvidence>())

export function withEvidence(folder: PolicyFolder, { permits, notes }: NamespaceLines): NamespaceLines {
  return { permits: permits.map(addingEvidence(evidenceInRules(folder))), notes }
}

/** A permit that two versions of the lines share stays one object. */
const addingEvidence = memoize((evidence: RuleEvidence) => {
  const withSeen = memoize((facts: LineFacts): LineFacts => {
    const seen = evidence.get(facts.id) ?? facts.seen
    return seen === facts.seen ? facts : { ...facts, seen }
  })
  return memoize((permit: Permit): Permit => {
    const facts = withSeen(permit.facts)
    return facts === permit.facts ? permit : { ...permit, facts }
  })
})
