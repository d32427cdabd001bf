/** Prints benchmark rows as they finish. */

/** Title, Portolan's figure, the baseline, their ratio, the target and peak memory. Empty cells are left out. */
export type Row = readonly string[]

const labels = ['', 'baseline ', 'ratio ', 'target ', 'peak memory ']

export function printRows(rows: readonly Row[]): void {
  for (const [title, ...cells] of rows) {
    const figures = cells.flatMap((cell, index) => (cell === '' ? [] : `${labels[index] ?? ''}${cell}`))
    process.stdout.write(`${title}\n    ${figures.join('; ')}\n`)
  }
}

export function skippedRow(title: string, reason: string): Row {
  return [title, `skipped: ${reason}`]
}
