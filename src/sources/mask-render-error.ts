/** Masks the secrets that kubectl and helm quote in an error, which can end up in the summary of a job. */

import { redactUrls } from '#base/redact-urls'
import { prefixedToken } from '#objects/reports/mask-line'

const secretName = /pass(?:word|wd|phrase)?$|pwd$|secret$|token$|key$|credentials?$/i

/** Kustomize quotes all literals of a generator, a line of an env file, a patch or a whole object, whatever their keys. */
const quotations: readonly (readonly [RegExp, string])[] = [
  [/literal sources:? \[[\s\S]*/, 'a literal of a generator is not a key, an equals sign and a value'],
  [/ with config: `[\s\S]*`/, ''],
  [/(invalid utf8 bytes)[\s\S]*/, '$1'],
  [/(unable to parse SM or JSON patch from )\[patch: [\s\S]*/, '$1an inline patch'],
  [/\b((?:stringData|data)\\*"?: ?)(?:map\[|\{|\\+n|\n)[\s\S]*/, '$1***'],
  [prefixedToken, '***'],
  // Without quotes, "key:" and "secret:" usually precede the name of what is missing.
  [
    /((?:pass(?:word|wd|phrase)|token|(?:api|access|private|secret)[-_]?key|client[-_]?secret): )(?:"[^"]*"|'[^']*'|\S+)/gi,
    '$1***',
  ],
]

export function maskRenderError(stderr: string): string {
  const text = quotations.reduce((rest, [pattern, mask]) => rest.replace(pattern, mask), redactUrls(stderr, ['ref']))
  return text.replaceAll(
    /(?<![\w.-])([\w.-]{1,80})(?<!\berr)(=|\\*": ?)(?:\\*"[^"]*"|[^\s,\]}]+)/g,
    (whole, name, sign) => (secretName.test(name) ? `${name}${sign}***` : whole),
  )
}
