/** Splits a text dump that holds several listings: `bpf policy get --all`, concatenated outputs or a terminal log. */
import { isShellLine } from '#base/shell-line'
import { isTableHeader } from './parse-dump-table'

export type Listing = {
  /** The index of its first line. */
  readonly from: number
  /** The endpoint that its title or command names. */
  readonly endpoint?: number
}

export function splitListings(lines: readonly string[]): readonly Listing[] {
  const listings: Listing[] = [{ from: 0 }]
  let hasHeader = false
  for (const [from, line] of lines.entries()) {
    const id = /(?:^Endpoint ID: *|^# cilium_policy_(?:v\d_)?|bpf policy get (?:-\S+ )*)(\d+)/.exec(line)?.[1]
    if (id !== undefined) {
      listings.push({ from, endpoint: Number(id) })
      hasHeader = false
    } else if (isTableHeader(line)) {
      if (hasHeader) listings.push({ from })
      hasHeader = true
    } else if (hasHeader && isTitle(line)) {
      listings.push({ from })
      hasHeader = false
    }
  }
  return listings
}

/** A title that `portolan maps` prints, or the command of the next listing. */
function isTitle(line: string): boolean {
  return /^# (?:cilium_|routes:|empty$)/.test(line) || (line.includes('cilium') && isShellLine(line))
}
