/** The arrows and quotes that keyboards and word processors make of the ones that Portolan prints. */

export const anyArrow = /[-‐‑–—−]{1,2}>|=>|[→⟶➔➜⇒]/g

export function hasArrow(text: string): boolean {
  return text.search(anyArrow) >= 0
}

/** Returns the text with each arrow as ` → `. */
export function withPlainArrows(text: string): string {
  return text
    .split(anyArrow)
    .map((part) => part.trim())
    .join(' → ')
}

export function withoutQuotes(text: string): string {
  return text.replace(/^['"`‘“„«](.*)['"`’”“»]$/s, '$1')
}
