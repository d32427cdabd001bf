/** The values of a release that decide its ports, hosts and routes. If it cannot be rendered, a change to them is unverified. */

import { parseYaml } from '#objects/manifests/text/parse-yaml'
import { splitYaml } from '#objects/manifests/text/split-yaml'
import { tryReadFile } from '../optional-files'
import { digestOf } from '../render-cache'
import type { HelmReleaseOptions } from '../render-directory'

/** Charts have no common schema, but nearly all use these words. */
const section = /(?:^|\.)(?:services?|ingress(?:es)?|(?:http)?routes?|gateway|networkPolic(?:y|ies))\./i
const field = /(?:^|[._-])(?:port|host|hostname|url|uri|addr|address|endpoint)s?$|^(?:full)?nameOverride$/i
const camelCaseField = /[a-z](?:Port|Host|Hostname|Url|URL|Address|Endpoint)s?$/
const unrelated =
  /(?:^|\.)(?:annotations|\w*[lL]abels|image|resources|replica\w*|persistence|\w*[sS]ecurityContext)(?:\.|$)/
const maxValues = 5000

/** Returns `PATH=DIGEST` for each such value. A value can be a secret, so it is not kept. */
export function networkValues(
  release: Partial<HelmReleaseOptions> | undefined,
  files: readonly string[],
): readonly string[] {
  const found = new Set<string>()
  let budget = maxValues
  const visit = (value: unknown, path: string): void => {
    if (budget-- < 0 || unrelated.test(path)) return
    if (Array.isArray(value)) {
      // An entry of a list such as `env` is known by its name.
      for (const one of value)
        if (typeof one?.name === 'string' && 'value' in one) visit(one.value, `${path}.${one.name}`)
        else visit(one, path)
    } else if (typeof value === 'object' && value !== null)
      for (const [key, one] of Object.entries(value)) visit(one, path === '' ? key : `${path}.${key}`)
    else if (isNetworkValue(path)) {
      // A feature that is turned on takes nothing away.
      if (value !== false || !/enabled$/i.test(path)) found.add(`${path}=${digestOf(String(value))}`)
    }
  }
  for (const text of [
    ...files.map((file) => tryReadFile(file) ?? ''),
    ...(release?.baseValues ?? []),
    release?.values ?? '',
  ])
    for (const parsed of splitYaml(text).map(parseYaml)) if ('value' in parsed) visit(parsed.value, '')
  for (const { name, value } of release?.parameters ?? []) visit(value, name)
  return [...found]
}

export function isNetworkValue(path: string): boolean {
  return section.test(path) || field.test(path) || camelCaseField.test(path)
}
