/** Lets a server answer a second question about unchanged files without parsing and analyzing them again. */

import { isDeepStrictEqual } from 'node:util'
import { createContext } from '#diagnosis/context/context'
import { buildCluster } from '#objects/manifests/build-cluster'
import { type ParsedText, parseManifestText } from '#objects/manifests/parse-text'

/** Each function returns its earlier result for the same arguments. The files are still read, so no change is missed. */
export type InputMemory = {
  readonly parse: typeof parseManifestText
  readonly buildCluster: typeof buildCluster
  readonly createContext: typeof createContext
}

export function createInputMemory(): InputMemory {
  const files = new Map<string, { readonly text: string; readonly parsed: ParsedText }>()
  return {
    parse(text, file) {
      const known = files.get(file)
      const parsed = known?.text === text ? known.parsed : parseManifestText(text, file)
      files.set(file, { text, parsed })
      return parsed
    },
    buildCluster: rememberLast(buildCluster),
    createContext: rememberLast(createContext),
  }
}

/** The comparison is fast, because the parts of an unchanged file are the same objects as before. */
function rememberLast<Args extends readonly unknown[], Result>(
  compute: (...args: Args) => Result,
): (...args: Args) => Result {
  let last: { readonly args: Args; readonly result: Result } | undefined
  return (...args) => {
    if (last === undefined || !isDeepStrictEqual(last.args, args)) last = { args, result: compute(...args) }
    return last.result
  }
}
