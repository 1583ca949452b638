/** Connects a typed collection to the node or client that it runs on, for the checks that need a memory. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Stream from "effect/Stream"
import type { UserOperation } from "@distri/store/command/Command"
import { InvalidCommand, InvalidQuery } from "@distri/store/command/Refusal"
import type { Documents } from "../protocol/Documents.ts"
import { type Declared, declaredBy, restrictionsOf } from "../protocol/MissingIndexes.ts"
import type { RunTransaction } from "./Transaction.ts"
import type { Scan } from "./outdatedReads.ts"

export interface Use {
  readonly definition: Declared
  /** It adds or updates documents. */
  readonly mayAdd: boolean
  /** Its requests cannot carry `CurrentRelied`. */
  readonly isStream?: boolean
}

/**
 * Gives the reason to refuse a use (DB88), unless a node decides that when it gets the request. Is called at each use,
 * so it returns undefined if there is nothing to do.
 */
export type OnUse = (use: Use) => Effect.Effect<string | undefined, unknown> | undefined

export interface UseChecks {
  readonly onUse: OnUse
  readonly scan: Scan
}

/** A symbol, so that it survives a spread of `Documents`, and is no member of that interface. */
const checksKey = Symbol("useChecks")

export const withUseChecks = <D extends Documents<unknown>>(
  documents: D,
  useChecks: UseChecks
): D => ({
  ...documents,
  execute: (operation, options) =>
    checking(useChecks, usesIn(operation), documents.execute(operation, options)),
  [checksKey]: useChecks
})

export const useChecksOf = (documents: object) =>
  (documents as { [checksKey]?: UseChecks })[checksKey]

/** Inside a transaction. */
export const CurrentUseChecks = Context.Reference<UseChecks | undefined>(
  "@distri/core/database/UseChecks",
  {
    defaultValue: () => undefined
  }
)

/** What a client sends as `reliedHeader`. */
export const CurrentRelied = /* @__PURE__ */ Context.Reference<string | undefined>(
  "@distri/core/database/Relied",
  {
    defaultValue: () => undefined
  }
)

/** Without and with `mayAdd`. Empty if such a use relies on nothing. */
const textsOf = /* @__PURE__ */ memoize((definition: Declared) =>
  [false, true].map((mayAdd) => {
    const all = restrictionsOf(definition)
    const isRestricted = all.expires !== undefined || (mayAdd && all.indexes.length > 0)
    return isRestricted ? JSON.stringify({ ...all, mayAdd }) : ""
  })
)

/** Lets the requests of `work` say what `uses` rely on. */
export const relying = <A, E>(uses: ReadonlyArray<Use>, work: Effect.Effect<A, E>) => {
  const texts = uses.map(({ definition, mayAdd }) => textsOf(definition)[Number(mayAdd)])
  const text = [...new Set(texts)].filter(Boolean).join()
  return text === "" ? work : Effect.provideService(work, CurrentRelied, `[${text}]`)
}

/** Runs `work`, unless the database lacks what one of `uses` relies on. */
export const checking = <A, E>(
  useChecks: UseChecks | undefined,
  uses: ReadonlyArray<Use>,
  work: Effect.Effect<A, E>,
  Refusal = InvalidCommand
): Effect.Effect<A, E> => {
  if (useChecks === undefined || uses.length === 0) return work
  const check = (rest: Effect.Effect<A, unknown>, use: Use) => {
    const finding = useChecks.onUse(use)
    if (finding === undefined) return rest
    return Effect.flatMap(finding, (issue) => (issue ? new Refusal({ path: "", issue }) : rest))
  }
  const relied = relying(uses, work)
  const start = () => uses.reduce(check, relied) as Effect.Effect<A, E>
  // An effect may run much later, and again.
  return relied === work ? start() : Effect.suspend(start)
}

/** A symbol, so that it survives a copy of the operation, and is not encoded. */
const useKey = /* @__PURE__ */ Symbol("use")
const noUses: ReadonlyArray<Use> = []

export const withUse = <O extends UserOperation>(operation: O, definition: Declared): O =>
  declaredBy(definition) === undefined
    ? operation
    : { ...operation, [useKey]: { definition, mayAdd: !operation._tag.startsWith("Delete") } }

/** Those of the typed operations in `operation`, which may be malformed. */
export const usesIn = (operation: unknown): ReadonlyArray<Use> => {
  const { [useKey]: use, operations } = (operation ?? {}) as {
    [useKey]?: Use
    operations?: unknown
  }
  return use ? [use] : Array.isArray(operations) ? operations.flatMap(usesIn) : noUses
}

const reads = ["get", "read", "count", "aggregate", "distinct", "watch", "live"]

/** `documents`, whose reads and writes count as uses of `definition`. */
export const using = <E>(documents: Documents<E>, definition: Declared): Documents<E> => {
  const useChecks = useChecksOf(documents)
  if (useChecks === undefined || declaredBy(definition) === undefined) return documents
  const wrapped: Record<string, unknown> = { ...documents }
  for (const name of ["execute", ...reads]) {
    const method = wrapped[name] as ((...args: Array<any>) => never) | undefined
    if (method === undefined) continue
    const [isWrite, isStream] = [name === "execute", name === "watch" || name === "live"]
    wrapped[name] = (...args: Array<any>) => {
      const mayAdd = isWrite && !args[0]._tag.startsWith("Delete")
      const [uses, result] = [[{ definition, isStream, mayAdd }], method(...args)]
      const Refusal = isWrite ? InvalidCommand : (InvalidQuery as never)
      return isStream
        ? Stream.unwrap(checking(useChecks, uses, Effect.succeed(result), Refusal))
        : checking(useChecks, uses, result, Refusal)
    }
  }
  return wrapped as never
}

/** The builders of a batch's operations, each of which counts as a use when it is executed. */
export const usingInBatches = <O extends object>(operations: O, definition: Declared): O => {
  if (declaredBy(definition) === undefined) return operations
  const marked = Object.entries(operations).map(([name, build]) => [
    name,
    (...args: Array<unknown>) =>
      Effect.map(build(...args), (built: UserOperation) => withUse(built, definition))
  ])
  return Object.fromEntries(marked)
}

export const usingInTransactions =
  <E>(transaction: RunTransaction<E>, useChecks: UseChecks): RunTransaction<E> =>
  (body, options) =>
    Effect.provideService(transaction(body, options), CurrentUseChecks, useChecks)
