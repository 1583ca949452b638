/** Validates a history before the linearizability check. */
import type { Operation } from "./Operation.ts"

/** Returns why the history is malformed, which indicates a bug in the recording code, or undefined. */
export const validateHistory = (
  history: ReadonlyArray<Operation<unknown, unknown>>
): string | undefined => {
  for (const { client, called, returned } of history) {
    const isInterval = Number.isFinite(called) && returned >= called
    if (!isInterval) {
      return `an operation of client ${client} is called at ${called} and returns at ${returned}`
    }
  }
  const sorted = history.toSorted(
    (left, right) => left.called - right.called || (left.returned < right.returned ? -1 : 1)
  )
  const lastReturnByClient = new Map<string, number>()
  for (const { client, called, returned } of sorted) {
    const lastReturn = lastReturnByClient.get(client) ?? -Infinity
    if (called < lastReturn) {
      return `client ${client} calls at ${called}, before its last call returned at ${lastReturn}`
    }
    // If the client gave up, `returned` is Infinity. It may call again while that operation is pending.
    if (returned < Infinity) lastReturnByClient.set(client, returned)
  }
  return undefined
}
