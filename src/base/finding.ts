/** A fact about the user's cluster or input, returned as a value with the result. */
import { escapeControlCharacters } from './text'

export type Severity = 'error' | 'warning' | 'info'

/** A module's findings by code, with the cause and the usual fix. `portolan help CODE` prints them. */
export type FindingTable = Readonly<
  Record<string, { readonly severity: Severity; readonly meaning: string; readonly fix: string }>
>

/** The source of an object: a file (`-` is standard input), and a line or a position in a list. */
export type Origin = { readonly file: string; readonly line?: number; readonly index?: string }

/** An object by kind and name; `namespace` is absent for cluster-scoped kinds. */
export type ObjectRef = { readonly kind: string; readonly namespace?: string; readonly name: string }

/** `path` is the field in the object, such as `spec.ports[0].port`. */
export type Finding = {
  readonly code: string
  readonly severity: Severity
  readonly message: string
  readonly object?: ObjectRef
  readonly path?: string
  readonly origin?: Origin
  readonly hint?: string
}

export type FindingDetails = Omit<Finding, 'code' | 'severity'>

/** A parser's result. Parsers report invalid input as findings instead of throwing. */
export type Parsed<T> = { readonly value: T; readonly findings: readonly Finding[] }

/** Creates the findings of one table, each with the severity of its code. */
export function findingFactory<Table extends FindingTable>(
  table: Table,
): (code: keyof Table & string, details: FindingDetails) => Finding {
  return (code, details) => ({ code, severity: (table[code] as FindingTable[string]).severity, ...details })
}

export function printRef(ref: ObjectRef): string {
  return ref.namespace === undefined ? `${ref.kind} ${ref.name}` : `${ref.kind} ${ref.namespace}/${ref.name}`
}

/** Prints a location such as `nodes.json items[3]` or `web.yaml:12`. */
export function printOrigin(origin: Origin): string {
  const file = origin.file === '-' ? 'standard input' : origin.file
  const place = origin.index === undefined ? '' : ` ${origin.index}`
  return origin.line === undefined ? `${file}${place}` : `${file}:${origin.line}${place}`
}

/** The origin of an object from a live cluster: `cluster prod: Service/shop/web`. */
export function clusterOrigin(context: string, { kind, namespace, name }: ObjectRef): Origin {
  return { file: `cluster ${context}: ${[kind, namespace, name].filter((part) => part !== undefined).join('/')}` }
}

function isNamedBy({ file }: Origin, { kind, namespace, name }: ObjectRef): boolean {
  return file.startsWith('cluster ') && file.endsWith(`: ${[kind, namespace, name].filter(Boolean).join('/')}`)
}

/** One line for stderr: `warning: web.yaml:12 Service shop/web spec.ports[0]: message (hint) [code]`. */
export function printFinding(finding: Finding): string {
  const { origin, object } = finding
  const place = [
    origin && printOrigin(origin),
    object && (origin === undefined || !isNamedBy(origin, object)) ? printRef(object) : undefined,
    finding.path,
  ].filter((part) => part !== undefined && part !== '')
  const where = place.length === 0 ? '' : `${place.join(' ')}: `
  const hint = finding.hint === undefined ? '' : `; ${finding.hint}`
  return escapeControlCharacters(`${finding.severity}: ${where}${finding.message}${hint} [${finding.code}]`)
}

/** The usual fix for a code, in the style of a hint: without the initial capital and the final period. */
export function defaultFixOf(tables: readonly FindingTable[], code: string): string | undefined {
  const fix = tables.find((table) => code in table)?.[code]?.fix
  return fix && `${fix.charAt(0).toLowerCase()}${fix.slice(1, -1)}`
}

export const severityRank: Readonly<Record<Severity, number>> = { error: 0, warning: 1, info: 2 }
