/**
 * Deletes generated idempotency keys early, while keys crowd the database (DB27).
 *
 * The database does not record which keys are generated. Each node remembers those of the calls that it serves, and
 * proposes `ExpireKeys` for them. A key that a node forgets in a restart expires after a day, like a chosen key.
 *
 * **Gotchas**
 *
 * The first `ExpireKeys` enables language 6, which ends the rollback to 0.6.0. So keys do not count as crowded before
 * they take a large share of the memory.
 */
import * as Array from "effect/Array"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Footprint from "@distri/store/state/Footprint"
import type { State } from "@distri/store/state/State"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Limits } from "../replica/limits.ts"
import type { Single } from "../writes/propose.ts"
import type { Replica } from "../replica/replica.ts"

/** The least lifetime of any key. It outlasts the retries of a call, whose timeout is at most 10 minutes. */
export const lifetimeMinMinutes = 11
const namesPerCommand = 1000

export const areCrowded = (state: State, limits: Limits): boolean =>
  state.keys.size > 500_000 ||
  Footprint.ofResults(state) - state.resultBytes > limits.capacity().memory / 8

/** Returns the function that notes a generated key, by its name in `State.keys`. */
export const make = Effect.fnUntraced(function* (
  replica: Replica,
  limits: Limits,
  propose: Single
) {
  const random = yield* SecureRandom.SecureRandom
  /** The keys of each recent minute, oldest first, with the database's version at the end of that minute. */
  const minutes: Array<{ readonly names: ReadonlySet<string>; readonly index: LogIndex }> = []
  let names = new Set<string>()

  const endMinute = Effect.gen(function* () {
    minutes.push({ names, index: replica.current().index })
    names = new Set()
    if (minutes.length < lifetimeMinMinutes + 2) return
    const due = minutes.shift()!.names
    // A call may commit in the minute after it was noted. A slot that was used later still is kept.
    const indexMax = minutes[0]!.index
    for (const chunk of Array.chunksOf(due, namesPerCommand)) {
      const operation = { _tag: "ExpireKeys", names: chunk, indexMax } as const
      yield* propose(operation, { _tag: "System" }, yield* random.ulid, "30 seconds", "local")
    }
  })

  yield* Effect.ignore(endMinute).pipe(Effect.delay("1 minute"), Effect.forever, Effect.forkScoped)
  return (name: string): void => {
    if (areCrowded(replica.current(), limits)) names.add(name)
  }
})
