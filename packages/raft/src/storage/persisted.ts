/**
 * Handles the `Persisted` event, with which the calling code reports that a batch (disk write) is durable.
 */
import { receive } from "../receive.ts"
import type { State } from "../State.ts"

/**
 * Marks the batches up to the sequence number `batch` as durable. A node counts its own vote or append only
 * once that is durable (RA11), so this then delivers the responses that the node addressed to itself.
 */
export const onPersisted = (state: State, batch: number): void => {
  state.log.onPersisted(batch)
  while (state.batchesInFlight.length > 0 && state.batchesInFlight[0]!.batch <= batch) {
    const { responsesToSelf } = state.batchesInFlight.shift()!
    for (const response of responsesToSelf) receive(state, response)
  }
}
