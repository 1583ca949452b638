/**
 * Asks a node what the cloud lacks of a definition that a client uses (DB65, DB88). A use waits for the reply until one
 * has allowed it. After that, the client asks again in the background, at a use a minute later.
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import type { OnUse } from "../../database/collection/internal/uses.ts"
import {
  type Declared,
  declaredBy,
  type MissingIndex,
  MissingIndexes,
  refusalIn,
  restrictionsOf
} from "../../database/protocol/MissingIndexes.ts"
import { DeadlineExceeded } from "../../rpc/RpcError.ts"
import type { CallError } from "../CallError.ts"
import type { Call } from "./remoteDocuments.ts"

const checkEveryNanos = 60_000_000_000n

/** Equal definitions share their checks, because a program may make them over and over. */
const keyOf = memoize((definition: Declared) => JSON.stringify(declaredBy(definition) ?? null))

interface Check {
  /** Until the first reply, all that could be lacking. */
  lacking: ReadonlyArray<Pick<MissingIndex, "refuses">>
  dueNanos: bigint
  asking?: Fiber.Fiber<ReadonlyArray<MissingIndex>, CallError> | undefined
}

export const makeOnUse = Effect.fnUntraced(function* (call: Call) {
  const [scope, context, clock] = [
    yield* Effect.scope,
    yield* Effect.context<never>(),
    yield* Clock.Clock
  ]
  const checks = new Map<string, Check>()

  /** The request is no part of the caller's transaction or trace. */
  const ask = (check: Check, declared: Declared) =>
    Effect.sync(() => {
      if (check.asking && check.asking.pollUnsafe() === undefined) return check.asking
      check.dueNanos = clock.monotonicTimeNanosUnsafe() + checkEveryNanos
      const asking = call(MissingIndexes, { declared }).pipe(
        Effect.catchTag(["NotAuthorized", "ServiceNotFound"], () => Effect.succeed([])),
        Effect.tap((lacking) => Effect.sync(() => (check.lacking = lacking)))
      )
      return (check.asking = Fiber.runIn(Effect.runForkWith(context)(asking), scope))
    })

  const onUse: OnUse = (definition, mayAdd, options) => {
    const key = keyOf(definition)
    if (key === "null") return undefined
    if (!checks.has(key)) {
      const isRestricted = declaredBy(restrictionsOf(definition)) !== undefined
      const refuses = definition.expires === undefined ? "adding" : "all"
      checks.set(key, { lacking: isRestricted ? [{ refuses }] : [], dueNanos: 0n })
    }
    const check = checks.get(key)!
    const waits = check.lacking.some(({ refuses }) => mayAdd || refuses !== "adding")
    if (!waits && check.dueNanos > clock.monotonicTimeNanosUnsafe()) return undefined
    const asking = ask(check, declaredBy(definition)!)
    if (!waits) return Effect.as(asking, undefined)
    const reply = Effect.map(Effect.flatMap(asking, Fiber.join), (it) => refusalIn(it, mayAdd))
    // The use itself refuses an invalid timeout.
    const timeout = Duration.fromInput(options?.timeout ?? Infinity)
    return Effect.timeoutOrElse(reply, {
      duration: Option.getOrElse(timeout, () => Duration.infinity),
      orElse: () => new DeadlineExceeded({ service: MissingIndexes._tag, started: false })
    })
  }
  return onUse
})
