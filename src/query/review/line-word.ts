/** The id of a decision that `policy allow` or `policy block` makes. A bare pattern with `deny` would be a guarantee. */

const prefix = 'line:'

export function wordOfLine(pattern: string): string {
  return prefix + pattern
}

export function patternOfLineWord(word: string): string | undefined {
  return word.startsWith(prefix) ? word.slice(prefix.length) : undefined
}
