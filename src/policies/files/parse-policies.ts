/** Parses the policies of one file, and refuses a file that could mean something else to kubectl. */

import { type Finding, printFinding, type Severity, severityRank } from '#base/finding'
import { badRequest } from '#diagnosis/context/query-error'
import { parseManifestText } from '#objects/manifests/parse-text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isNetworkPolicy } from './policy-manifest'
import type { PlainDirectory } from './rendering'

/** The text of each file, by its path, with `/` as the separator. */
export type PolicyFiles = ReadonlyMap<string, string>

export function parsePolicies(
  files: PolicyFiles,
  path: string,
  root: string,
  { parse = parseManifestText }: PlainDirectory,
): readonly RawObject[] {
  const text = files.get(path) ?? ''
  const { value, findings, refusal } = parse(text, path)
  // The values of a chart can have a policy below some key.
  if (refusal?.reason === 'empty' || (refusal?.reason === 'foreign' && !/^\W*kind\b/m.test(text))) return []
  if (refusal !== undefined) throw badRequest(`${root}${path}: ${refusal.message}`)
  // A parser that skips a line, or a value that a duplicate key hides, would change what the file allows.
  rejectErrors(findings, root, 'warning')
  return value.filter(isNetworkPolicy)
}

export function rejectErrors(findings: readonly Finding[], root: string, least: Severity = 'error'): void {
  const error = findings.find(({ severity }) => severityRank[severity] <= severityRank[least])
  if (error === undefined) return
  const origin = error.origin && { origin: { ...error.origin, file: root + error.origin.file } }
  throw badRequest(printFinding({ ...error, ...origin }).replace(/^\w+: /, ''))
}

/** Splits before each `---`, so that joining the parts restores the text. */
export function splitDocuments(text: string): readonly string[] {
  return text.split(/^(?=---)/m)
}
