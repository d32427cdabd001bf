/** The query string of the page that explains a dependency or a URL. */
import type { Question } from '#wire/dependency-record'
import type { UrlChanges } from '../shell/use-url'

export function explainParams({ source, to, port, protocol }: Question): UrlChanges {
  return { source, target: to, dport: port, proto: protocol === 'TCP' ? undefined : protocol }
}
