/** Tells a node or a client which definitions a program uses, so that it can look for missing indexes (DB65). */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Documents } from "../../protocol/Documents.ts"
import type { Declared } from "../../protocol/MissingIndexes.ts"
import type { RunTransaction } from "../Transaction.ts"

/** Is called at each use, so it returns undefined if there is nothing to do. The effect must not wait. */
export type OnUse = (definition: Declared) => Effect.Effect<unknown> | undefined

/** A symbol, so that it survives a spread of `Documents`, and is no member of that interface. */
const onUseKey = Symbol("onUse")

export const withOnUse = <D extends object>(documents: D, onUse: OnUse): D => ({
  ...documents,
  [onUseKey]: onUse
})

export const onUseOf = (documents: object) => (documents as { [onUseKey]?: OnUse })[onUseKey]

/** `documents`, whose reads and writes count as uses of `definition`. */
export const using = <E>(documents: Documents<E>, definition: Declared): Documents<E> => {
  const onUse = onUseOf(documents)
  if (onUse === undefined || (definition.indexes.length === 0 && definition.expires === undefined))
    return documents
  const wrapped: Record<string, unknown> = { ...documents }
  for (const name of [
    "execute",
    "get",
    "read",
    "count",
    "aggregate",
    "distinct",
    "watch",
    "live"
  ]) {
    const method = wrapped[name] as ((...args: Array<unknown>) => never) | undefined
    if (method === undefined) continue
    const isStream = name === "watch" || name === "live"
    wrapped[name] = (...args: Array<unknown>) => {
      const [noted, result] = [onUse(definition), method(...args)]
      if (noted === undefined) return result
      return isStream ? Stream.unwrap(Effect.as(noted, result)) : Effect.andThen(noted, result)
    }
  }
  return wrapped as never
}

/** `transaction`, whose typed collections count as uses. */
export const usingInTransactions =
  <E>(transaction: RunTransaction<E>, onUse: OnUse): RunTransaction<E> =>
  (body, options) => {
    const used = new Set<Declared>()
    const running = transaction(
      (tx) => body({ ...tx, collection: (each) => (used.add(each), tx.collection(each)) }),
      options
    )
    return Effect.onExit(running, () =>
      Effect.forEach(used, (each) => onUse(each) ?? Effect.void, { discard: true })
    )
  }
