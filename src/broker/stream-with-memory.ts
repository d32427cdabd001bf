/** Reads the stored connections together with those in the long memory. */
import type { Store } from '#broker/store/store'
import type { FlowFilter } from '#flows/filter'
import type { StoredFlow } from '#flows/flow'

/** The memory comes last, so a day that expires during the read is not missed. */
export async function* streamWithMemory(
  store: Store,
  filter: FlowFilter,
  stored = store.streamConnections(filter),
): AsyncGenerator<readonly StoredFlow[]> {
  yield* stored
  yield* store.memory.streamFlows(filter)
}
