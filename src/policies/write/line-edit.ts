/** One change of the lines or of the handwritten rules of a namespace. Every choice of a review is a list of these. */

import type { Access } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import type { ClosedPath } from '#policies/handwritten/rule-paths'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { namespaceOfPermit } from '#policies/store/permits'

export type LineEdit = {
  readonly namespace: string
} /** Adds a part of an `allow` line. A decision that is stored already keeps its date, and a wait goes on. */ & (
  | { readonly kind: 'allow'; readonly permit: Permit }
  /** Adds a line from which no rule is compiled. A denial replaces the one with its id. */
  | { readonly kind: 'add'; readonly line: AccessLine }
  /** Deletes the `allow` and `wait` lines with an id. */
  | { readonly kind: 'delete'; readonly id: string }
  /** Takes some ports or addresses from a part of a line. A line ends with its last rule. */
  | { readonly kind: 'subtract'; readonly permit: Permit; readonly holes: readonly Access[] }
  /** Gives a part of a line other selectors or groups. */
  | { readonly kind: 'replace'; readonly permit: Permit; readonly by: readonly Permit[] }
  /** Sets fields that change no selector, such as the verb or the date. */
  | { readonly kind: 'set-fields'; readonly line: LineFacts; readonly fields: Partial<LineFacts> }
  /** Deletes a part of a rule that has no line, or adds an `except` to it. */
  | { readonly kind: 'remove-rule'; readonly path: ClosedPath }
)

export function editsOfKind<Kind extends LineEdit['kind']>(
  edits: readonly LineEdit[],
  kind: Kind,
): readonly Extract<LineEdit, { readonly kind: Kind }>[] {
  return edits.filter((edit): edit is Extract<LineEdit, { readonly kind: Kind }> => edit.kind === kind)
}

/** Each goes to the namespace whose policies get its rule. */
export function allowEdits(permits: readonly Permit[]): readonly LineEdit[] {
  return permits.map((permit) => ({ kind: 'allow', namespace: namespaceOfPermit(permit) ?? '', permit }))
}

/** Takes these parts away from their lines. */
export function subtractEdits(permits: readonly Permit[]): readonly LineEdit[] {
  return permits.map((permit) => ({
    kind: 'subtract',
    namespace: namespaceOfPermit(permit) ?? '',
    permit,
    holes: [permit],
  }))
}

/** Returns an edit for each line for which `fieldsOf` has a result. */
export function fieldEdits(
  namespace: string,
  lines: NamespaceLines,
  fieldsOf: (line: LineFacts) => Partial<LineFacts> | undefined,
): readonly LineEdit[] {
  return factsOfLines(lines).flatMap((line) => {
    const fields = fieldsOf(line)
    return fields === undefined ? [] : { kind: 'set-fields', namespace, line, fields }
  })
}

export function factsOfLines({ permits, notes }: NamespaceLines): readonly LineFacts[] {
  return [...new Set(permits.map(({ facts }) => facts)), ...notes]
}
