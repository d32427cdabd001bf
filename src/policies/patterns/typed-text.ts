/** The arrows and quotes that keyboards, word processors and wrong encodings make of the ones that Portolan prints. */

/** `â†’` is `→` after an editor has read UTF-8 as Windows-1252. */
export const anyArrow = /[-‐‑–—−]{1,2}>|=>|[→⟶➔➜⇒]|â†’/g

export function hasArrow(text: string): boolean {
  return text.search(anyArrow) >= 0
}

/**
 * Returns the text with each arrow as ` → `. An encoding that lacks `→` saves a question mark in its place,
 * so a lone one is the arrow of a text that has no other.
 */
export function withPlainArrows(text: string): string {
  return text
    .split(hasArrow(text) ? anyArrow : /\s[?\uFFFD]{1,3}\s/)
    .map((part) => part.trim())
    .join(' → ')
}

export function withoutQuotes(text: string): string {
  return text.replace(/^['"`‘“„«](.*)['"`’”“»]$/s, '$1')
}
