/** Runs the terminals, which have no keying or think times, and records what the server has acknowledged. */
import { setTimeout as sleep } from "node:timers/promises"
import { loopPromise } from "../closedLoop.ts"
import type { Ledger } from "./Ledger.ts"
import { inputs, type Kind, range, type Row, type Size } from "./spec.ts"
import type { Connection } from "./System.ts"

/** The measurements of one run of all terminals. */
export interface Turn {
  readonly seconds: number
  /** Of the completed transactions. New-orders that roll back are included, as in clause 5.4.2. */
  readonly latenciesMs: Readonly<Record<Kind, ReadonlyArray<number>>>
  /** The longest time in which no write was acknowledged. */
  readonly longestGapMs: number
}

/** Each terminal continues its sequence of inputs from one run to the next. */
export const makeDriver = (size: Size, terminals: number, ledger: Ledger) => {
  const idle = range(terminals).map((n) => inputs(size, n - 1, 1))
  return async (connection: Connection, durationMs: number): Promise<Turn> => {
    const latenciesMs: Record<Kind, Array<number>> = {
      NewOrder: [],
      Payment: [],
      OrderStatus: [],
      Delivery: [],
      StockLevel: []
    }
    let lastWriteMs = performance.now()
    let longestGapMs = 0
    const endGap = () => {
      longestGapMs = Math.max(longestGapMs, performance.now() - lastWriteMs)
      lastWriteMs = performance.now()
    }
    const transact = async (kind: Kind, input: Row) => {
      const sentMs = performance.now()
      try {
        ledger.noteReply(kind, input, await callUntilKnown(connection, kind, input))
        if (kind !== "OrderStatus" && kind !== "StockLevel") endGap()
      } catch (error: any) {
        if (error._tag !== "InvalidItem") {
          ledger.noteFailure(kind, error)
          return sleep(10)
        }
        ledger.noteRollback(input)
      }
      latenciesMs[kind].push(performance.now() - sentMs)
    }
    const { seconds } = await loopPromise(async () => {
      const terminal = idle.pop()!
      await transact(...terminal.next().value)
      idle.push(terminal)
    })({ inFlight: terminals, durationMs })
    endGap()
    return { seconds, latenciesMs, longestGapMs }
  }
}

/** If a call's outcome is unknown, repeats the call with the idempotency key of its error. */
const callUntilKnown = async ({ call }: Connection, kind: Kind, input: Row) => {
  let key: string | undefined
  for (let attempt = 1; ; attempt++)
    try {
      return await call(kind, input, key)
    } catch (error: any) {
      key = error.idempotencyKey ?? key
      const isFinal = error._tag === "InvalidItem" || error._tag === "ServiceFailed"
      if (key === undefined || isFinal || attempt === 20) throw error
      await sleep(100)
    }
}
