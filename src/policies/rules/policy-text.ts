/** Prints a policy as YAML, with each comment above the rule that it explains. */
import { dumpForKubectl } from '#base/kubectl-yaml'
import { escapeControlCharacters } from '#base/text'

export type CommentedRule = {
  readonly comments: readonly string[]
  readonly rule: object
  /** A comment at the end of its last line that no other rule has. */
  readonly mark?: string
}

export type CommentedPolicy = {
  readonly header: readonly string[]
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: object
  /** The spec without its rules. */
  readonly spec: object
  readonly ingress?: readonly CommentedRule[]
  readonly egress?: readonly CommentedRule[]
}

/** `depth` is the level of the value's collections from which they are no longer the outline of the policy. */
type PrintYaml = (value: object, depth: number) => string

const printBlocks: PrintYaml = (value) => dumpForKubectl(value, { lineWidth: -1, noRefs: true })

export function printPolicy(
  { header, apiVersion, kind, metadata, spec, ingress, egress }: CommentedPolicy,
  print = printBlocks,
): string {
  const yaml = (value: object, indent: number): string =>
    print(value, indent === 2 ? 1 : 2).replaceAll(/^(?=.)/gm, ' '.repeat(indent))
  const printRules = (name: string, rules: readonly CommentedRule[] | undefined): readonly string[] =>
    rules === undefined
      ? []
      : [
          `  ${name}:\n`,
          ...rules.flatMap(({ comments, rule, mark }) => [
            ...comments.map((line) => commentLine(line, 4)),
            withMark(yaml([rule], 4), mark),
          ]),
        ]
  return [
    ...header.map((line) => commentLine(line, 0)),
    yaml({ apiVersion, kind, metadata }, 0),
    'spec:\n',
    yaml(spec, 2),
    ...printRules('ingress', ingress),
    ...printRules('egress', egress),
  ].join('')
}

export function withMark(text: string, mark: string | undefined): string {
  return mark === undefined ? text : text.replace(/\n$/, ` # rule ${mark}\n`)
}

/** Escapes control characters, because a newline in a cluster's name would end the comment. */
function commentLine(text: string, indent: number): string {
  return `${' '.repeat(indent)}# ${escapeControlCharacters(text)}\n`
}
