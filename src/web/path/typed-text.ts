/** Reads the text in the box of the Explain page. */

/** An object, a host or an address. Any other text can hold a secret, as can the user, path and query of a URL. */
export function isPlainName(text: string): boolean {
  return /^(?:(?:[a-z]+:\/\/)?(?:[a-z\d.-]+|\[[\da-f:]+\])|[a-z\d-]+\/(?:[A-Za-z]+\/)?[a-z\d.-]+)(?::\d+)?\/?$/.test(
    text,
  )
}

/** Accepts `SOURCE TARGET`, also with an arrow. Two bare words, such as `connection refused`, are an error text. */
export function splitSource(text: string): { readonly source?: string; readonly to: string } {
  const [, source = '', to = ''] =
    /^([^\s:]+?) *(?:->|→) *(\S+)$/.exec(text) ??
    /^([a-z\d-]{2,}\/\S+|internet|[\d.]+(?= +\S*[/.:])) +(\S+)$/.exec(text) ??
    []
  return isPlainName(source) ? { source, to } : { to: text }
}

/** True for an error, a URL, and a source with its target. None of them is about the ends of an earlier question. */
export function hasOwnEnds(text: string): boolean {
  return /\s|->|→|:\/\/|^[^/]+\.[^/]+\//.test(text.trim())
}
