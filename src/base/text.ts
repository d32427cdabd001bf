/** Text formatting: plurals, lists and byte-order comparison. */

/** Compares by UTF-16 code unit, as Go and the C locale do for ASCII names. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/** Returns a count with its noun, such as `1 endpoint` or `2 addresses`. */
export function pluralize(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`
}

/** Prints `a`, `a and b` or `a, b and c`. Longer lists end in `and N more`. */
export function joinWithLimit(items: readonly string[], max = 10): string {
  if (items.length > max) return `${items.slice(0, max).join(', ')} and ${items.length - max} more`
  if (items.length < 2) return items.join('')
  return `${items.slice(0, -1).join(', ')} and ${items[items.length - 1]}`
}

/** Replaces control characters with `?`, so that input cannot control the terminal, reverse the text after it or end a YAML comment. */
export function escapeControlCharacters(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
  return text.replaceAll(/[\u0000-\u001f\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g, '?')
}

/** Rewrites the ID `shop/StatefulSet/db` as `StatefulSet shop/db`, the form that prose uses. Other text is unchanged. */
export function describeWorkload(id: string): string {
  return id.replace(/^([^/ ]+)\/([A-Z][A-Za-z]*)\/([^/ ]+)$/, '$2 $1/$3')
}

/** Shortens a line for a message, and replaces control characters. */
export function truncateLine(text: string): string {
  const shown = text.length > 80 ? `${text.slice(0, 77)}…` : text
  return `\`${shown.replaceAll(/[^\x20-\x7e…]/g, '?')}\``
}

export function printBytes(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3))
  return `${Number((bytes / 1000 ** power).toPrecision(3))} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** Ends each line with a newline. */
export function printLines(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('')
}
