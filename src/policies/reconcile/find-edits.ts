/** Tells whether a person has edited a policy. A digest in the file would conflict in every merge, so the text itself must show it. */

import { printRef } from '#base/finding'
import type { JsonRecord } from '#base/json'
import { recordOf, recordsIn } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import { refOf } from '#objects/model/meta'
import { directions, peerSideOf } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { isOfPortolan, subjectOfPolicy } from '#policies/access/access-of'
import type { Compilation } from '#policies/compile/compile'
import { parseNode } from '#policies/files/edit-yaml'
import { splitDocuments } from '#policies/files/parse-policies'
import { findPolicyPlace } from '#policies/files/policy-files'
import { unwrapComments } from '#policies/files/wrapped-comments'
import { emptyRuleComment } from '#policies/rules/render-cilium-policy'
import { compiledRuleOf } from './compile-files'
import type { WrittenRule } from './own-policies'
import { isUnlocked, rulesOfPolicy } from './own-policies'
import { withoutActions } from './print-policy'
import { commentsOfRule, sourceComment } from './rule-comments'
import type { ReconcileTarget } from './target'

/** True if the `spec` has only compiled rules, and only the fields and the comments that Portolan prints. */
export function isUnedited(view: ReconcileTarget, policy: EditablePolicy, compiled: Compilation): boolean {
  const written = rulesOfPolicy(policy)
  const rules = written.flatMap((rule) => compiledRuleOf(compiled, rule) ?? [])
  if (rules.length < written.length) return false
  const known = new Set(rules.flatMap(commentsOfRule).map((one) => withoutActions(escapeControlCharacters(one)).trim()))
  return canBePrintedAnew(view, policy, (comment) => known.has(comment))
}

/** True if printing the `spec` anew would lose no field, and no comment besides the known ones. */
export function canBePrintedAnew(
  view: ReconcileTarget,
  policy: EditablePolicy,
  isKnown: (comment: string) => boolean,
): boolean {
  const ref = refOf(policy.meta)
  const place = findPolicyPlace(view.files, view.parsed, ref)
  if (!isOfPortolan(policy.meta) || !isUnlocked(view, ref) || place === undefined || place.root.length > 0) return false
  const spec = specOf(splitDocuments(view.files.get(place.file) ?? '')[place.document] ?? '')
  const written = rulesOfPolicy(policy)
  if (!isPlainBlock(spec) || subjectOfPolicy(policy)?.kind !== 'pods') return false
  if (written.some((rule) => rule[peerSideOf(rule)].kind === 'other')) return false
  const fields = recordOf(view.parsed.manifests.get(printRef(ref))?.value.spec)
  return hasOnlyKnownFields(fields, written) && commentsIn(spec).every((one) => isKnown(one) || isOfPrinter(one))
}

/** Returns the text from the key `spec` to the end of the document. It is empty if no line has only that key. */
export function specOf(document: string): string {
  const start = document.search(/^spec:\r?$/m)
  return start < 0 ? '' : document.slice(start)
}

/** False if another key follows, or if the text has an anchor, an alias or a variable. */
function isPlainBlock(spec: string): boolean {
  const code = spec.replaceAll(/(?:^|\s)#.*/gm, '')
  return spec !== '' && !/\n\S|\$\{|[\s[{,][&*]\w/.test(code)
}

function commentsIn(text: string): readonly string[] {
  return [...unwrapComments(text).matchAll(/(?:^|\s)#(.*)/gm)].map(([, comment = '']) => comment.trim())
}

function isOfPrinter(comment: string): boolean {
  return /^rule [\da-f]{4}$/.test(comment) || comment === emptyRuleComment || comment === sourceComment
}

const specFields = ['podSelector', 'endpointSelector', 'policyTypes', 'ingress', 'egress']

const ruleField = /^(?:(?:from|to)(?:Endpoints|CIDR|CIDRSet|Entities|FQDNs)?|ports|toPorts|icmps|matches)$/

function hasOnlyKnownFields(spec: JsonRecord, written: readonly WrittenRule[]): boolean {
  const paths = new Set(written.map(({ source }) => source.rulePath))
  const isKnownPort = ({ ports: _, rules, ...others }: JsonRecord): boolean =>
    Object.keys(others).length === 0 && Object.keys(recordOf(rules)).every((key) => key === 'dns')
  const isKnownRule = (rule: JsonRecord, path: string): boolean =>
    Object.keys(rule).every((key) => ruleField.test(key) && paths.has(path)) &&
    recordsIn(rule.toPorts).every(isKnownPort)
  return (
    Object.keys(spec).every((key) => specFields.includes(key)) &&
    directions.every((key) => recordsIn(spec[key]).every((rule, at) => isKnownRule(rule, `spec.${key}[${at}]`)))
  )
}

/** True if a policy without rules has a comment, a label or an annotation that Portolan does not write. */
export function hasNotes(document: string): boolean {
  const { labels, annotations } = recordOf(recordOf(parseNode(document)?.toJSON()).metadata)
  const isOwnKey = (key: string): boolean => key.startsWith('portolan.dev/') || key === 'app.kubernetes.io/managed-by'
  const keys = [labels, annotations].flatMap((map) => Object.keys(recordOf(map)))
  return !keys.every(isOwnKey) || !commentsIn(document).every(isOfPrinter)
}
