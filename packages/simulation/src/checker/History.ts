/** Records the calls and returns of a workload's clients, as input for the linearizability checker. */
import type { Outcome } from "./Model.ts"
import type { Operation } from "./Operation.ts"

/**
 * Thrown when a workload records an impossible sequence of events. This is a bug in the workload, not in the
 * program under test.
 *
 * @category errors
 */
export class HistoryMisuse extends Error {
  override readonly name = "HistoryMisuse"
}

/**
 * An operation in progress. Call at most one of the three functions, once; they are Jepsen's `ok`, `fail` and
 * `info`. Until then, the outcome is unknown, as after `lost`, and the client cannot begin another operation.
 *
 * @category models
 */
export interface Call<Output> {
  /** Records the operation's result. */
  readonly returned: (output: Output) => void
  /** Removes an operation that certainly had no effect and never will. When in doubt, use `lost`. */
  readonly refused: () => void
  /** Records that the client stopped waiting and the outcome is unknown. The client may call again. */
  readonly lost: () => void
}

interface MutableOperation<Input, Output> extends Operation<Input, Output> {
  returned: number
  outcome: Outcome<Output> | undefined
}

/**
 * Records what clients saw, for `Linearizability.check`.
 *
 * Calls and returns are timestamped with a counter, so two events never happen at once,
 * however coarse the clock of the simulation is. Each client does one operation at a time.
 *
 * @category models
 */
export class History<Input, Output> {
  private readonly recordedOperations = new Set<MutableOperation<Input, Output>>()
  private readonly busyClients = new Set<string>()
  private nextTimestamp = 0

  /** The operations recorded so far, in call order. Calls in progress have an unknown outcome. */
  get operations(): ReadonlyArray<Operation<Input, Output>> {
    return Array.from(this.recordedOperations, (operation) => ({ ...operation }))
  }

  /** Begins an operation. Throws `HistoryMisuse` if `client` already has one in progress. */
  call(client: string, input: Input): Call<Output> {
    if (this.busyClients.has(client)) {
      throw new HistoryMisuse(`client ${client} calls before its last call has ended`)
    }
    this.busyClients.add(client)
    const operation: MutableOperation<Input, Output> = {
      client,
      input,
      called: this.nextTimestamp++,
      returned: Infinity,
      outcome: undefined
    }
    this.recordedOperations.add(operation)
    let hasEnded = false
    const end = () => {
      if (hasEnded) throw new HistoryMisuse(`a call of client ${client} ends twice`)
      hasEnded = true
      this.busyClients.delete(client)
    }
    return {
      returned: (output) => {
        end()
        operation.returned = this.nextTimestamp++
        operation.outcome = { value: output }
      },
      refused: () => {
        end()
        this.recordedOperations.delete(operation)
      },
      lost: end
    }
  }
}
