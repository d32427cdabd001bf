/** Prints CSV that a spreadsheet opens without running formulas. */

import { csvFormatRow } from 'd3-dsv'
import { escapeControlCharacters } from './text'

export type CsvCell = string | number | null | undefined

/** Returns one row, without a line end. */
export function printCsvCells(cells: readonly CsvCell[]): string {
  return csvFormatRow(cells.map((cell) => (typeof cell === 'string' ? asText(cell) : String(cell ?? ''))))
}

/** A leading apostrophe keeps a spreadsheet from evaluating the cell. */
function asText(cell: string): string {
  return escapeControlCharacters(cell).replace(/^[\s=+@-]/, "'$&")
}
