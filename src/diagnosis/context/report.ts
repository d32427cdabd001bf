/** What every query returns to a front end. */

import type { Finding } from '#base/finding'
import type { PacketPath } from '#objects/model/path'
import type { Verdict } from '#objects/model/trace'

/** `failed` means denied, or that a problem was found. */
export type Status = 'ok' | 'failed' | 'unknown'

/** `result` is the JSON of the command and the return value of the library. `findings` are diagnostics. */
export type Report<Result> = { readonly result: Result; readonly status: Status; readonly findings: readonly Finding[] }

export function statusOf(verdicts: readonly Verdict[]): Status {
  if (verdicts.some(({ kind }) => kind !== 'allowed' && kind !== 'unknown')) return 'failed'
  return verdicts.some(({ kind }) => kind === 'unknown') ? 'unknown' : 'ok'
}

export function withDoubtedFailure(path: PacketPath, code: string, sentence: string | undefined): PacketPath {
  if (sentence === undefined || statusOf([path.request.verdict]) !== 'failed') return path
  const { drop: _drop, ...request } = path.request
  const reason = { code, sentence }
  return {
    ...path,
    request: { ...request, verdict: { kind: 'unknown', because: [reason, ...request.verdict.because] } },
  }
}
