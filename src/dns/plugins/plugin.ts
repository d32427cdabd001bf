/** A CoreDNS plugin, which answers a query or passes it to the next plugin. */
import type { Question, Reply } from '../record'

export type Handler = (question: Question) => Reply

export type Plugin = { readonly name: string; readonly serve: (question: Question, next: Handler) => Reply }

/** `last` handles queries that no plugin answers. */
export function chainPlugins(plugins: readonly Plugin[], last: Handler): Handler {
  return plugins.reduceRight<Handler>((next, plugin) => (question) => plugin.serve(question, next), last)
}
