/** Keeps the datapath's path class CIDRs in sync with their configuration, and reports errors. */
import { failureMessageOf } from '#base/failure'
import { pathClasses } from '#enforce/bpf/traffic-policy/entry'
import { type PathPrefix, readPathPrefixes } from '#enforce/plans/path-prefixes'
import { watchText } from '#sources/watch-text'
import type { AgentDatapath } from './agent-datapath'
import type { AgentOptions, WatchPathPrefixes } from './agent-options'

/** Watches a file. An invalid file is rejected as a whole. */
export function pathPrefixFile(path: string): WatchPathPrefixes {
  return ({ take, report }) =>
    watchText(path, {
      take(text) {
        const reading = readPathPrefixes(text)
        if (reading.kind === 'prefixes') return take(reading.prefixes)
        const [first, ...more] = reading.problems
        const others = more.length === 0 ? '' : ` (and ${more.length} more)`
        const place = first === undefined || first.path === '' ? '' : `${first.path}: `
        report(
          `${path} is not used: ${place}${first?.message ?? 'it is not a list'}${others}; ${first?.hint ?? 'write a list'}`,
        )
      },
      report: (problem) => report(problem),
    })
}

export type PathPrefixSync = {
  /** Updates the map from the last valid configuration. Returns false if a retry is due soon. */
  readonly settle: (datapath: AgentDatapath | undefined, mayDiffer: boolean) => boolean
  readonly problem: () => string | undefined
  readonly refresh: () => void
  readonly close: () => void
}

type Options = Pick<AgentOptions, 'pathPrefixes' | 'log'>

export function syncPathPrefixes({ pathPrefixes, log }: Options, wake: () => void): PathPrefixSync {
  let wanted: readonly PathPrefix[] | undefined
  let settledFor: AgentDatapath | undefined
  let ofText: string | undefined
  let ofTable: string | undefined
  const watch = pathPrefixes?.({
    take(prefixes) {
      wanted = prefixes
      settledFor = undefined
      ofText = undefined
      wake()
    },
    report(problem) {
      const kept = `${problem}; the previous path class CIDRs remain in effect`
      if (kept !== ofText) log.error(kept)
      ofText = kept
    },
  })
  return {
    settle(datapath, mayDiffer) {
      if (datapath === undefined || wanted === undefined) return true
      if (datapath === settledFor && !mayDiffer) return true
      const before = ofTable
      ofTable = attempt(() => {
        const rows =
          wanted?.map(({ vpc, prefix, path }) => ({ vpc, prefix, pathClass: pathClasses.indexOf(path) })) ?? []
        const changed = datapath.setPathPrefixes(rows)
        if (changed > 0) log.info({ changed, networks: rows.length }, 'path class CIDRs are set')
        settledFor = datapath
      })
      if (ofTable !== undefined && ofTable !== before) log.error(ofTable)
      return ofTable === undefined
    },
    problem: () => ofText ?? ofTable,
    refresh: () => watch?.refresh(),
    close: () => watch?.close(),
  }
}

function attempt(work: () => void): string | undefined {
  const message = failureMessageOf(work)
  return message === undefined ? undefined : `path class CIDRs cannot be set: ${message}`
}
