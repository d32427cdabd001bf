/** Links from a dependency or a URL to its explanation, and to its review. */
import type { Question } from '#wire/dependency-record'
import type { UrlChanges } from '../shell/use-url'

export function explainParams({ source, to, port, protocol }: Question): UrlChanges {
  return { source, target: to, dport: port, proto: protocol === 'TCP' ? undefined : protocol }
}

/** Returns the link to the questions about the client of a dependency. */
export function reviewLinkOf({ source = '' }: Question): string {
  return `/review?find=${encodeURIComponent(source.replace(/\/[^/]+\//, '/'))}`
}
