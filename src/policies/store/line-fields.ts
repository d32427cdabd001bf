/** The `KEY=VALUE` fields after the bar of a line, in the decisions and in the stored access. */

/** No argument of a command is this long. A far longer reason would overflow the stack of a regular expression. */
export const maxLineLength = 1_000_000

/** Only straight double quotes have escapes. Other quotes end at the next field, so that they can contain an apostrophe. */
const keyAndValue = /^(\w+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|['‘“”„«](.*?)['’”“»"](?=\s+\w+=|\s+#|$)|([^\s"]+))\s*/

/** Parses the `KEY=VALUE` fields of a line. Returns undefined if it has anything but these keys. */
export function readFields(text: string, keys: readonly string[]): ReadonlyMap<string, string> | undefined {
  const values = new Map<string, string>()
  let rest = text.trim()
  while (rest !== '' && !rest.startsWith('#')) {
    const [field, name = '', escaped, quoted, plain] = keyAndValue.exec(rest) ?? []
    const key = name.toLowerCase()
    if (field === undefined || !keys.includes(key) || values.has(key)) return undefined
    values.set(key, plain ?? quoted ?? escaped?.replaceAll(/\\(["\\])/g, '$1') ?? '')
    rest = rest.slice(field.length)
  }
  return values
}

export function printQuotedField(key: string, text: string): string {
  return `${key}="${text.replaceAll(/["\\]/g, '\\$&')}"`
}
