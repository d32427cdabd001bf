/** The result of `check` for the current objects, computed once and without blocking other requests. */
import type { FindingWithRelated } from '#analysis/service/group-by-cause'
import { type Context, memoizePerContext } from '#context/context'
import { checkWithoutBlocking } from './live-check'

export const objectCheckOf = memoizePerContext(checkWithoutBlocking)

export async function objectFindingsOf(context: Context): Promise<readonly FindingWithRelated[]> {
  return (await objectCheckOf(context)).findings
}
