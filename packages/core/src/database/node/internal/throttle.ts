/**
 * Delays this node's inserts into a bounded collection while its deletes are far behind (KP8). A delete costs as much
 * as an insert, so no share of the thread would keep up with every writer. Nothing is refused.
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Operation } from "@distri/store/command/Command"
import type { Check } from "./propose.ts"

const delayMaxMs = 2000

export type Throttle = ReturnType<typeof make>

export const make = (clock: Clock.Clock) => {
  const latches = new Map<string, Latch.Latch>()
  const latchOf = (operation: Operation): Latch.Latch | undefined => {
    if (operation._tag === "Batch") return operation.operations.map(latchOf).find(Boolean)
    if (operation._tag === "CommitMutations")
      return operation.mutations.map(({ batch }) => latchOf(batch)).find(Boolean)
    const mayAdd =
      operation._tag === "AddDocument" || ("upsert" in operation && operation.upsert === true)
    return mayAdd ? latches.get(operation.collection) : undefined
  }
  /** Undefined unless the operation has to wait. Most of its timeout is left for the write itself. */
  const delayOf = (operation: Operation, timeoutMs: number) => {
    const latch = latches.size === 0 ? undefined : latchOf(operation)
    // A handler has a clock of its own.
    return (
      latch &&
      Effect.provideService(
        Effect.timeoutOption(latch.await, Math.min(delayMaxMs, timeoutMs / 4)),
        Clock.Clock,
        clock
      )
    )
  }
  const check: Check = {
    // Commits wait before they are grouped, or the deletes would wait with them.
    appliesTo: ({ kind }) => latches.size > 0 && kind !== "commits",
    run: (batch, next) => {
      const timeoutMs = Duration.toMillis(batch.timeout)
      const delay = batch.proposals
        .map(({ command }) => delayOf(command.operation, timeoutMs))
        .find(Boolean)
      return delay ? Effect.andThen(delay, () => next(batch)) : next(batch)
    }
  }
  const set = (collection: string, isBehind: boolean) => {
    const latch = latches.get(collection)
    if (isBehind) return void (latch ?? latches.set(collection, Latch.makeUnsafe()))
    latches.delete(collection)
    latch?.openUnsafe()
  }
  return { check, delayOf, set }
}
