/** What people type in place of Portolan's words: the arrows and quotes of word processors, and the names of Services. */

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

/** True for the name of a Service in the usual cluster domain. No pattern has such a name. */
export function isClusterName(text: string): boolean {
  return /\.svc(?:\.cluster\.local)?\.?$/i.test(text)
}

/** Turns `api.shop.svc.cluster.local:80` into `shop/service/api:80`, which a command resolves to its pods. */
export function withServiceWord(server: string): string {
  return server.replace(/^(?:[\w-]+\.)?([\w-]+)\.([\w-]+)\.svc(?:\.[\w.-]*)?(?=:|$)/i, '$2/service/$1')
}
