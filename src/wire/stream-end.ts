/**
 * The last line of a stream of JSON lines. A proxy can end its response normally although the broker's was cut short,
 * so only the body can prove that it is whole. A client requests the line, because other programs would read it as a row.
 */

/** For the Accept header. */
export const linesWithEnd = 'application/x-ndjson; end=true'

export function acceptsEndLine(accept: string | undefined): boolean {
  return /application\/x-ndjson\s*;[^,]*\bend=true\b/.test(accept ?? '')
}

export function printEndLine(rows: number): string {
  return `${JSON.stringify({ end: { rows } })}\n`
}

/** Returns the number of rows that the broker has sent, or undefined for any other line. */
export function parseEndLine(line: string): number | undefined {
  const [, rows] = /^\{"end":\{"rows":(\d+)[,}]/.exec(line) ?? []
  return rows === undefined ? undefined : Number(rows)
}
