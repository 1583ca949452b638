/**
 * Looks for the indexes that the cloud lacks of a definition that a client uses (DB65): in the background, at
 * the first use, and again at a use a minute later. Logs each once, and tells a node, for the dashboard.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { OnUse } from "../../database/collection/internal/uses.ts"
import type { Description, Documents } from "../../database/protocol/Documents.ts"
import {
  type Declared,
  declaredBy,
  describeMissing,
  MissingIndexes,
  missingIn
} from "../../database/protocol/MissingIndexes.ts"
import type { CallError } from "../CallError.ts"
import type { Call } from "./remoteDocuments.ts"

const checkEveryNanos = 60_000_000_000n

/** Equal definitions share their checks, because a program may make them over and over. */
const keyOf = memoize((definition: Declared) => JSON.stringify(declaredBy(definition) ?? null))

/** The nodes are moving an index or the expiry to another field, and name what is missing themselves (DB78). */
const isInterim = (stored: Description, { indexes }: Declared) =>
  stored.indexes.some(
    ({ keys, name }) =>
      name.startsWith("distri--next-") ||
      indexes.some(
        (index) =>
          index.name === name &&
          `${keys}` !== `${index.keys}` &&
          `${keys}`.replaceAll(".$sparse", "") === `${index.keys}`
      )
  )

export const makeOnUse = Effect.fnUntraced(function* (
  call: Call,
  { builds, describe }: Pick<Documents<CallError>, "builds" | "describe">
) {
  const [scope, context, clock] = [
    yield* Effect.scope,
    yield* Effect.context<never>(),
    yield* Clock.Clock
  ]
  const checks = new Map<string, { dueNanos: bigint; logged: ReadonlyArray<string> }>()

  const find = Effect.fnUntraced(function* (declared: Declared) {
    const compare = Effect.map(describe(declared.collection), (stored) =>
      stored === undefined || isInterim(stored, declared) ? [] : missingIn(stored, declared)
    )
    if ((yield* compare).length === 0) return []
    const build = (yield* builds()).find(({ collection }) => collection === declared.collection)
    // The build may have ended since the first comparison.
    return build !== undefined && build.failure === undefined ? [] : yield* compare
  })

  const check = Effect.fnUntraced(function* (key: string, declared: Declared) {
    // The requests are no part of the caller's transaction or trace. The warnings go to its logger.
    const messages = (yield* Effect.setContext(find(declared), context)).map(describeMissing)
    const state = checks.get(key)!
    for (const message of messages)
      if (!state.logged.includes(message)) yield* Effect.logWarning(message)
    state.logged = messages
    if (messages.length > 0) yield* Effect.setContext(call(MissingIndexes, { declared }), context)
  })

  const onUse: OnUse = (definition) => {
    const key = keyOf(definition)
    const isDue = () =>
      !checks.has(key) || checks.get(key)!.dueNanos <= clock.monotonicTimeNanosUnsafe()
    if (key === "null" || !isDue()) return undefined
    return Effect.suspend(() => {
      if (!isDue()) return Effect.void
      const dueNanos = clock.monotonicTimeNanosUnsafe() + checkEveryNanos
      checks.set(key, { logged: [], ...checks.get(key), dueNanos })
      return Effect.forkIn(Effect.ignore(check(key, declaredBy(definition)!)), scope)
    })
  }
  return onUse
})
