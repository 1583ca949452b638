/**
 * Delays this node's inserts into a bounded collection while its deletes are far behind (KP8). A delete costs as much
 * as an insert, so no share of the thread would keep up with every writer. Nothing is refused.
 *
 * A node that has become ready without a leader also holds its writes until it has checked its release (CL32).
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Operation } from "@distri/store/command/Command"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Check } from "../writes/propose.ts"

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
  let held:
    | { readonly covers: (collection: string) => boolean; readonly end: Latch.Latch }
    | undefined
  const isHeld = (operation: Operation): boolean => {
    if (operation._tag === "Batch") return operation.operations.some(isHeld)
    if (operation._tag === "CommitMutations")
      return operation.mutations.some(({ batch }) => isHeld(batch))
    return /Documents?$/.test(operation._tag) && held!.covers(Object(operation).collection)
  }
  const waitOf = (operation: Operation, timeoutMs: number) =>
    held && isHeld(operation)
      ? Effect.timeoutOrElse(held.end.await, {
          duration: timeoutMs / 2,
          orElse: () => new Unavailable({ reason: "NoLeader" })
        }).pipe(Effect.provideService(Clock.Clock, clock))
      : delayOf(operation, timeoutMs)
  /** Returns the function that ends the hold. */
  const hold = (covers: (collection: string) => boolean) => {
    const end = Latch.makeUnsafe()
    held = { covers, end }
    return () => {
      held = undefined
      end.openUnsafe()
    }
  }
  const check: Check = {
    // Commits wait before they are grouped, or the deletes would wait with them.
    appliesTo: ({ kind }) => (latches.size > 0 || held !== undefined) && kind !== "commits",
    run: (batch, next) => {
      const timeoutMs = Duration.toMillis(batch.timeout)
      const delay = batch.proposals
        .map(({ command }) => waitOf(command.operation, timeoutMs))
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
  return { check, delayOf, hold, isHolding: () => held !== undefined, set, waitOf }
}
