/** Parses each policy file once, although a review renders it, traces it, and reads it for every namespace. */
import { type ParsedText, parseManifestText } from '#objects/manifests/parse-text'
import type { DefersRules } from '#objects/manifests/text/defer-rules'
import { mayHavePolicy } from './policy-manifest'

/** `isKept` selects the texts that will be parsed again. */
export function createPolicyParser(
  isKept: (text: string) => boolean = mayHavePolicy,
  defersRules?: DefersRules,
): typeof parseManifestText {
  const known = new Map<string, ParsedText>()
  return (text, file) => {
    const found = known.get(text)
    // The readers have different names for one file.
    if (found) return { ...found, value: found.value.map((one) => ({ ...one, origin: { ...one.origin, file } })) }
    const parsed = parseManifestText(text, file, defersRules)
    if (parsed.findings.length === 0 && !parsed.refusal && !parsed.gaps && isKept(text)) known.set(text, parsed)
    return parsed
  }
}
