/** Makes one line of a log or a message fit to be shown to the user whose credentials read it. */

import { escapeControlCharacters } from '#base/text'

const secretName = String.raw`[\w.-]{0,40}(?:pass(?:word|wd|phrase)?|pwd|secret|token|api[-_]?key|access[-_]?key|private[-_]?key|credentials?|signature|session(?:[-_]?id)?|_key)`

/** A driver that splits a URL at the first `@` reports the rest of the password as a part of the host. */
export const hostWithPassword =
  /((?:host(?: ?name)?|lookup|ENOTFOUND|EAI_AGAIN|getaddrinfo for|HostException|resolve|bad address|connecting to|server on)[:= ]{1,2}\\?["']?)(?![\w+:"'\\]{1,30}\/\/)\S{1,200}(?:@|%40)/gi

/** The credentials that their issuers mark with a prefix. */
export const prefixedToken =
  /\beyJ[\w.-]{10,}|\b(?:AKIA|ASIA)[A-Z\d]{12,}|\b(?:gh[a-z]_|glpat-|xox[a-z]-|[sr]k[-_])[\w-]{12,}/g

/** Each pattern starts only once in a word, or has a bounded length, so that masking takes linear time. */
const masks: readonly (readonly [RegExp, string])[] = [
  [hostWithPassword, '$1***@'],
  // A parser that ends a URL at a `#` or `/` in the password takes its first part for the port.
  [/(:\/\/[\w.-]{1,64}:|invalid port \\?":)(?!\d{1,5}\b)[^\s"\\]+/g, '$1***'],
  [/\b((?:proxy-)?authorization|(?:set-)?cookie)(\\?["']? ?[:=] ?).*/gi, '$1$2***'],
  [/\b(Bearer|Basic) [\w+/=.~-]{6,}/g, '$1 ***'],
  [new RegExp(String.raw`(?<![\w.-])(${secretName}\\?["']? ?(?:=>|[:=]) ?)(?:\\?"[^"]*"|'[^']*'|\S+)`, 'gi'), '$1***'],
  [new RegExp(String.raw`(?<=\s)(--${secretName} )\S+`, 'gi'), '$1***'],
  [/\b((?:password|token) (?:is |was )?)(?:"[^"]*"|'[^']*'|(?=[a-z]*[\d!@#$%^&*])\S+)/gi, '$1***'],
  [/(?<![\w.+-])[\w.+-]+@[a-z\d-]+(?:\.[a-z\d-]+)*\.[a-z]{2,}\b/gi, '***'],
  [prefixedToken, '***'],
  // Keys are long runs of letters and digits. Names of objects have hyphens or dots between short parts.
  [/(?<![\w+])(?=[a-z_+]*\d)(?=[\d_+]*[a-z])[\w+]{20,}={0,2}/gi, '***'],
]

/** Masks what looks like a credential. No list of patterns is complete, so the result must not be stored or published. */
export function maskLine(line: string, maxLength = 240): string {
  // Cutting at a space cannot separate a credential from the sign that marks it.
  const start = line.length > 1500 ? line.slice(0, 1500).replace(/\S*$/, '') : line
  const plain = withoutColors(start).replace(/\S+/g, maskUrl)
  const masked = masks.reduce((text, [pattern, mask]) => text.replace(pattern, mask), plain)
  const text = masked.replaceAll(/\s+/g, ' ').trim()
  // Wrapped errors have their cause at the end.
  return escapeControlCharacters(
    text.length > maxLength ? `${text.slice(0, 90)} ... ${text.slice(95 - maxLength)}` : text,
  )
}

/** Masks the user and the query of a URL, and the user of an address such as `user:password@tcp(host)`. */
function maskUrl(given: string): string {
  const word = given.replace(/:\/\/[^"']*/g, (url) => url.replace(/^.*@/, '://***@'))
  const [user = ''] = /^.*(?<!\*\*\*)@(?=tcp\(|[\w.-]+:\d)/.exec(word) ?? []
  const start = user.search(/(?<![^"'=])[^"'=:]*:/)
  const masked = start < 0 ? word : `${word.slice(0, start)}***@${word.slice(user.length)}`
  return masked.replace(/\/[^"']*/g, (path) => path.replace(/\?.+/, '?***'))
}

export function withoutColors(line: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the color codes of a terminal
  return line.replace(/\u001b\[[\d;]*m/g, '')
}
