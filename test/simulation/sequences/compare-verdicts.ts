/** Runs every command that judges the files, and compares their verdicts with each other and with the oracle. */

import type { State } from './commands'
import type { Directory, Files, Run } from './directory'
import { expectationOf, type Probe } from './precedence'

export type Finding = { readonly kind: string; readonly detail: string }

/** `review` is the run of the review on the files of `state`. `former` are the files before the last step. */
export async function compareVerdicts(
  directory: Directory,
  former: Files,
  state: State,
  review: Run,
): Promise<readonly Finding[]> {
  const { files, record } = state
  const contradicted = contradictionsOf(directory, state)
  const checked = await directory.run(files, ['compile', '--check'])
  const printed = await directory.run(files, ['print'])
  // A dry run exits with status 1 for any difference from the cluster.
  const applied = await directory.run(files, ['apply', '--dry-run'])
  // A doubt is the status of a stream that is printed.
  const isRefused = printed.status !== 0 && /^portolan: /m.test(printed.error)
  const isAdded = isRefused && (await directory.run(former, ['print'])).status === 0
  const change = isAdded ? await directory.reviewChange(former, files, record) : undefined
  // An outdated copy of the decisions changes no access, so only `policy compile --check` fails for it.
  const isOnlyCopy = /^NOT READY .*\nOutdated (?: +\S+default-deny\S+\n)+Next /.test(checked.error)
  const tests = {
    'the review passes a contradiction': review.status === 0 && contradicted.length > 0,
    'policy compile --check passes a contradiction': checked.status === 0 && contradicted.length > 0,
    'policy print passes a contradiction': !isRefused && contradicted.length > 0,
    'policy compile --check fails READY files': review.status === 0 && checked.status !== 0 && !isOnlyCopy,
    'policy print refuses what policy compile --check passes': isRefused && checked.status === 0,
    'policy apply disagrees with policy print':
      isRefused !== /contradict each other|do not fit the cluster/.test(applied.error),
    'policy print refuses files in which the review finds no fault': isRefused && !hasFault(review),
    'policy print passes a conflict of the review': !isRefused && hasCode(review, ['files-conflict']),
    '--base passes a change after which policy print refuses the files': change?.status === 0,
  }
  const detail = `${contradicted.join(', ')}\n${isRefused ? printed.error : checked.error}`
  return Object.entries(tests).flatMap(([kind, isFaulty]) => (isFaulty ? { kind, detail } : []))
}

function contradictionsOf(directory: Directory, { files, decided }: State): readonly Probe[] {
  const { probes } = directory.cluster
  const open = directory.openProbes(files, probes)
  return probes.filter((probe) => {
    const expected = expectationOf(decided, probe)
    if (!open.has(probe)) return expected === 'open'
    return expected === 'closed' || expected === 'conflict' || decided.guaranteed.includes(probe)
  })
}

function hasFault(review: Run): boolean {
  return hasCode(review, ['files-conflict', 'connection-admitted', 'guarantee-violated', 'pattern-denied'])
}

function hasCode({ review }: Run, codes: readonly string[]): boolean {
  return review?.items.some(({ code }) => codes.includes(code)) === true
}
