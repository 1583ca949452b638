/** Connects a typed collection to the node or client that it runs on, for the checks that need a memory. */
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { InvalidCommand, InvalidQuery } from "@distri/store/command/Refusal"
import type { Documents } from "../../protocol/Documents.ts"
import { type Declared, declaredBy } from "../../protocol/MissingIndexes.ts"
import type { RunTransaction } from "../Transaction.ts"
import type { Scan } from "./outdatedReads.ts"

/** Gives the reason to refuse a use (DB88). Is called at each use, so it returns undefined if there is nothing to do. */
export type OnUse = (
  definition: Declared,
  mayAdd: boolean,
  options?: { readonly timeout?: Duration.Input | undefined }
) => Effect.Effect<string | undefined, unknown> | undefined

export interface Home {
  readonly onUse: OnUse
  readonly scan: Scan
}

/** A symbol, so that it survives a spread of `Documents`, and is no member of that interface. */
const homeKey = Symbol("home")

export const withHome = <D extends object>(documents: D, home: Home): D => ({
  ...documents,
  [homeKey]: home
})

export const homeOf = (documents: object) => (documents as { [homeKey]?: Home })[homeKey]

/** Inside a transaction. */
export const CurrentHome = Context.Reference<Home | undefined>("@distri/core/database/Home", {
  defaultValue: () => undefined
})

const orRefuse = (finding: NonNullable<ReturnType<OnUse>>, Refusal = InvalidCommand) =>
  Effect.flatMap(finding, (issue) => (issue ? new Refusal({ path: "", issue }) : Effect.void))

const reads = ["get", "read", "count", "aggregate", "distinct", "watch", "live"]

/** `documents`, whose reads and writes count as uses of `definition`. */
export const using = <E>(documents: Documents<E>, definition: Declared): Documents<E> => {
  const onUse = homeOf(documents)?.onUse
  if (onUse === undefined || declaredBy(definition) === undefined) return documents
  const wrapped: Record<string, unknown> = { ...documents }
  for (const name of ["execute", ...reads]) {
    const method = wrapped[name] as ((...args: Array<any>) => never) | undefined
    if (method === undefined) continue
    const [isWrite, isStream] = [name === "execute", name === "watch" || name === "live"]
    wrapped[name] = (...args: Array<any>) => {
      const mayAdd = isWrite && !args[0]._tag.startsWith("Delete")
      const [finding, result] = [onUse(definition, mayAdd, args.at(-1)), method(...args)]
      if (finding === undefined) return result
      const check = orRefuse(finding, isWrite ? InvalidCommand : (InvalidQuery as never))
      return isStream ? Stream.unwrap(Effect.as(check, result)) : Effect.andThen(check, result)
    }
  }
  return wrapped as never
}

/** The builders of a batch's operations. Their errors are about a document, so a refusal is a defect. */
export const usingInBatches = <O extends object>(
  operations: O,
  documents: object,
  definition: Declared
): O => {
  const onUse = homeOf(documents)?.onUse
  if (onUse === undefined || declaredBy(definition) === undefined) return operations
  const checked = Object.entries(operations).map(([name, build]) => [
    name,
    (...args: Array<unknown>) => {
      const [finding, built] = [onUse(definition, !name.startsWith("delete")), build(...args)]
      if (finding === undefined) return built
      // The batch itself meets an outage, and reports it in its own terms.
      const check = orRefuse(Effect.orElseSucceed(finding, () => undefined))
      return Effect.andThen(Effect.orDie(check), built)
    }
  ])
  return Object.fromEntries(checked)
}

export const usingInTransactions =
  <E>(transaction: RunTransaction<E>, home: Home): RunTransaction<E> =>
  (body, options) =>
    Effect.provideService(transaction(body, options), CurrentHome, home)
