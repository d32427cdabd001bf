/** Prints matrices and matrix differences as text, CSV, DOT and Markdown. */
import { printCsvCells } from '#base/csv'
import { escapeMarkdown } from '#base/markdown'
import { compareText, escapeControlCharacters, printLines } from '#base/text'
import { showConnections } from '#network/policy/connection-text'
import type { MatrixChange } from './diff-matrices'
import type { MatrixEndpoint, MatrixRow } from './matrix'

export type MatrixTextRow = { readonly src: string; readonly dst: string; readonly conn: string }

/** Prints a row such as `shop/web[Deployment] => shop/db[StatefulSet] : TCP 5432`. */
export function printRow({ src, dst, conn }: MatrixRow): string {
  return escapeControlCharacters(`${src.name} => ${dst.name} : ${showConnections(conn)}`)
}

export function printCsvRow({ src, dst, conn }: MatrixRow): string {
  return printCsvCells([src.name, dst.name, conn])
}

export function printMarkdownRow({ src, dst, conn }: MatrixRow): string {
  return `| ${[src.name, dst.name, showConnections(conn)].map(escapeMarkdown).join(' | ')} |`
}

/** Draws one box per namespace. External ranges and hypothetical pods are outside the boxes. */
export function printMatrixDot(rows: readonly MatrixRow[]): string {
  const ends = new Map<string, MatrixEndpoint>()
  for (const { src, dst } of rows) for (const end of [src, dst]) ends.set(end.name, end)
  const namespaces = new Map<string, MatrixEndpoint[]>()
  const others: MatrixEndpoint[] = []
  for (const end of [...ends.values()].sort((a, b) => compareText(a.name, b.name))) {
    if (!('namespace' in end)) others.push(end)
    else namespaces.set(end.namespace, [...(namespaces.get(end.namespace) ?? []), end])
  }
  const boxes = [...namespaces].sort(([a], [b]) => compareText(a, b))
  return printLines([
    'digraph connections {',
    '  rankdir=LR',
    '  node [shape=box, fontname="sans-serif"]',
    '  edge [fontname="sans-serif", fontsize=10]',
    ...boxes.flatMap(([namespace, own], at) => [
      `  subgraph cluster_${at} {`,
      `    label=${quote(namespace)}`,
      ...own.map(({ name }) => `    ${quote(name)} [label=${quote(name.slice(namespace.length + 1))}]`),
      '  }',
    ]),
    ...others.map(({ name, kind }) => `  ${quote(name)} [shape=${kind === 'outside' ? 'ellipse' : 'note'}]`),
    ...rows.map(
      ({ src, dst, conn }) => `  ${quote(src.name)} -> ${quote(dst.name)} [label=${quote(showConnections(conn))}]`,
    ),
    '}',
  ])
}

function quote(text: string): string {
  return `"${escapeControlCharacters(text).replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`
}

const signs = { added: '+', removed: '-', changed: '~' } as const

/** Prints lines such as `~ shop/a[Pod] => shop/b[Pod] : TCP 80 -> TCP 80,443`. */
export function printDiffText(changes: readonly MatrixChange[]): string {
  return printLines(
    changes.map(({ change, src, dst, before, after }) =>
      escapeControlCharacters(
        `${signs[change]} ${src} => ${dst} : ${showConnections([before, after].filter((one) => one !== undefined).join(' -> '))}`,
      ),
    ),
  )
}

export function printDiffCsv(changes: readonly MatrixChange[]): string {
  const rows = changes.map(({ change, src, dst, before = '', after = '' }) => [change, src, dst, before, after])
  return printLines([['change', 'src', 'dst', 'before', 'after'], ...rows].map(printCsvCells))
}

export function printDiffMarkdown(changes: readonly MatrixChange[]): string {
  const rows = changes.map(({ change, src, dst, before = '', after = '' }) => [
    change,
    src,
    dst,
    showConnections(before),
    showConnections(after),
  ])
  const lines = rows.map((row) => `| ${row.map(escapeMarkdown).join(' | ')} |`)
  return printLines(['| change | src | dst | before | after |', '|---|---|---|---|---|', ...lines])
}
