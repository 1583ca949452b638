/**
 * A bounded collection of entries that expire, on a node's database or through a client.
 *
 * The database enforces the bound. A write that meets it deletes the entries that were written longest ago, and
 * tries again (RT9).
 *
 * Its documents are a stored format: `{ _id, written, expires? }`, and the fields of the entry.
 */
import * as Context from "effect/Context"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Option from "effect/Option"
import * as Semaphore from "effect/Semaphore"
import * as Struct from "effect/Struct"
import type { SingleOperation } from "@distri/store/command/Command"
import { matchesMax } from "@distri/store/command/Limits"
import type { Fields } from "@distri/store/value/Value"
import type { CallError } from "@distri/rpc/calls/CallError"
import { databaseKey } from "@distri/database/protocol/databaseKey"
import type { Documents } from "@distri/database/protocol/Documents"
import { guardWrite } from "@distri/rpc/calls/isolation"
import type * as Options from "@distri/rpc/base/Options"
import { withDefaults } from "@distri/rpc/base/withDefaults"
import { Client } from "../Client.ts"

/**
 * The bounds are stored with the entries. A process that names one changes it for all, at its first use.
 *
 * @category configuration
 */
export interface Bounds {
  /** The size of all entries together, at least 64 KiB. Default 64 MiB. */
  readonly bytesMax?: number | undefined
  /** Default 100,000. */
  readonly entriesMax?: number | undefined
}

const defaults = { bytesMax: 64 * 1024 * 1024, documentsMax: 100_000 }

const wholeFrom =
  (least: number): Options.Rule =>
  (value) =>
    (Number.isSafeInteger(value) && Number(value) >= least) || `a whole number from ${least}`

export const boundsTable: Options.Table<Bounds> = {
  bytesMax: wholeFrom(65_536),
  entriesMax: wholeFrom(1)
}

export type Table = ReturnType<typeof makeTable>

/**
 * Returns an effect that gives what `make` builds on the table. Handlers are built before their node, so if the
 * layer has neither a database nor a client, it takes that of the fiber that uses it.
 */
export const open = Effect.fnUntraced(function* <A>(
  place: string,
  collection: string,
  bounds: Bounds,
  make: (table: Table) => A
) {
  const ofLayer = documentsIn(yield* Effect.context<never>())
  const opened = new WeakMap<object, A>()
  const find = Effect.withFiber(({ context }) => {
    const documents = ofLayer ?? documentsIn(context)
    if (documents === undefined)
      throw new Error(
        `${place} has no cloud here; use it in the handler of a service, or provide CloudNode.layer or Client.layer to it`
      )
    if (!opened.has(documents))
      opened.set(documents, make(makeTable(documents, collection, bounds)))
    return Effect.succeed(opened.get(documents)!)
  })
  return guardWrite(() => find)
})

const Database = Context.Service<{ readonly documents: Documents }>(databaseKey)

const documentsIn = (context: Context.Context<never>): Documents<CallError> | undefined =>
  (Context.getOrUndefined(context, Database) ?? Context.getOrUndefined(context, Client))?.documents

/** In the year 8307. A date cannot hold every duration. */
const neverMs = 2e14

/** The fields that every entry has. */
export const stamp = (nowMs: number, expiresMs: number): Fields => ({
  written: nowMs,
  ...(expiresMs < neverMs && {
    expires: DateTime.toDateUtc(DateTime.makeUnsafe(Math.ceil(expiresMs)))
  })
})

const makeTable = (documents: Documents<CallError>, collection: string, bounds: Bounds) => {
  const execute = makeExecute(documents, collection)
  /** Undefined until the collection is known to exist. */
  let bytesMax: number | undefined
  const defineOnce = Effect.gen(function* () {
    return (bytesMax ??= yield* define(documents, execute, collection, bounds))
  }).pipe(Semaphore.makeUnsafe(1).withPermit)
  const defined = Effect.suspend(() => (bytesMax ? Effect.succeed(bytesMax) : defineOnce))
  /** An operator may delete the collection, and a cloud may lose its data. */
  const inCollection = <A, E extends { readonly _tag: string }>(effect: Effect.Effect<A, E>) =>
    Effect.andThen(defined, effect).pipe(
      Effect.catchIf(
        ({ _tag }) => _tag === "CollectionNotFound",
        () => {
          bytesMax = undefined
          return Effect.andThen(defined, effect)
        }
      )
    )
  return {
    bytesMax: defined,
    write: (operation: Write) => inCollection(execute(operation)),
    get: (id: string) =>
      Effect.map(inCollection(documents.get(collection, id)), Option.getOrUndefined)
  }
}

/** Each eviction deletes a twentieth of the entries, so this many empty any table. */
const evictionsMax = 300

/** Returns a function that executes a write, and makes room for it. */
const makeExecute = (documents: Documents<CallError>, collection: string) => {
  let evictions = 0
  /** All writes that found the table full at once share one eviction. */
  const evict = Effect.fnUntraced(function* (seenEvictions: number) {
    if (evictions > seenEvictions) return
    const limit = Math.min(Math.floor((yield* documents.count(collection)) / 20) + 1, matchesMax)
    const oldest = { filter: {}, sort: [["written", 1]], limit } as const
    yield* documents.execute({ _tag: "DeleteDocuments", collection, ...oldest })
    evictions += 1
  }, Semaphore.makeUnsafe(1).withPermit)

  return Effect.fnUntraced(function* (operation: Write) {
    for (let round = 0; ; round += 1) {
      const seenEvictions = evictions
      const written = yield* Effect.result(documents.execute({ ...operation, collection }))
      if (written._tag === "Success") return written.success
      if (written.failure._tag !== "CollectionFull" || round === evictionsMax)
        return yield* Effect.fail(written.failure)
      yield* evict(seenEvictions)
    }
  })
}

type Write = Unplaced<SingleOperation>
type Unplaced<Operation> = Operation extends unknown ? Omit<Operation, "collection"> : never

/** Creates the collection, or gives it the bounds that are named. Returns its `bytesMax`. */
const define = Effect.fnUntraced(function* (
  documents: Documents<CallError>,
  execute: ReturnType<typeof makeExecute>,
  collection: string,
  { bytesMax, entriesMax: documentsMax }: Bounds
) {
  const layout = { expires: "expires", indexes: [{ name: "written", keys: ["written"] }] }
  const named = (others: typeof defaults) => withDefaults(others, { bytesMax, documentsMax })
  yield* execute({ _tag: "CreateCollection", ...layout, ...named(defaults) }).pipe(
    Effect.catchTag("CollectionExists", () => Effect.void)
  )
  const described = yield* documents.describe(collection)
  const stored = withDefaults(defaults, Struct.pick(described, ["bytesMax", "documentsMax"]))
  const wanted = named(stored)
  if (!Equal.equals(wanted, stored))
    yield* execute({ _tag: "AlterCollection", ...layout, ...wanted })
  return wanted.bytesMax
})
