/** Puts the `Gate` before the reads, writes and transactions of a client or a database (AC8). */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Record from "effect/Record"
import * as Stream from "effect/Stream"
import { Acting, CurrentPlace, type Named, type Place } from "@distri/rpc/request/Actor"
import { guardRead } from "@distri/rpc/calls/isolation"
import type { RunTransaction, Transaction } from "../collection/Transaction.ts"
import type { Documents, Queries } from "../protocol/Documents.ts"
import type { Gate, Used, Visible } from "./Gate.ts"
import { derive } from "./memberTable.ts"

/** How one client or database finds its gate. */
export interface Entrance {
  readonly gateIn: (context: Context.Context<never>) => Gate | undefined
  /** Of a fiber that has none. */
  readonly place: Place
  /** False for a program's own client, which may be of another cloud than the rules are. */
  readonly narrows: boolean
}

/** Such as the code that starts a program, or a callback that a job has run without its context. */
export const outside: Place = { name: "code outside of any handler", isBackground: true }

/** Of a name, a read, a write, a batch, or the payload of a service of the database. */
export const collectionsOf = (subject: unknown): Used => {
  if (typeof subject !== "object") return typeof subject === "string" ? [subject] : []
  const { collection, operation, operations, query, read, reads, write } = Object(subject)
  return [collection, operation, operations, query, read, reads, write]
    .flat()
    .flatMap(collectionsOf)
}

/** Runs `use` if the fiber may use all documents of the collections that `usedAt` names. */
export const passing = <A, E, R>(
  entrance: Entrance,
  usedAt: (gate: Gate) => Effect.Effect<Used> | undefined,
  use: () => Effect.Effect<A, E, R>
) =>
  Effect.withFiber<A, E, R>((fiber) => {
    const gate = entrance.gateIn(fiber.context)
    const actor = fiber.getRef(Acting)
    const used = gate && actor?._tag !== "System" ? usedAt(gate) : undefined
    if (used === undefined) return use()
    const place = fiber.getRef(CurrentPlace) ?? entrance.place
    return Effect.flatMapEager(used, (collections) => {
      for (const collection of collections) {
        const decision = gate!.decide({ collection }, "direct", actor, place)
        if (decision !== "all") return Effect.die(decision)
      }
      return use()
    })
  })

type Method = (...args: Array<any>) => Effect.Effect<unknown, unknown, unknown>

/** `method`, for those who may use all documents of what its first argument names, or else `subject`. */
export const gatedMethod = <F extends Method>(entrance: Entrance, method: F, subject?: unknown) =>
  ((...args: Parameters<F>) =>
    passing(
      entrance,
      () => Effect.succeed(collectionsOf(subject ?? args[0])),
      () => method(...args)
    )) as unknown as F

/** The decision for a member that needs no gate. */
export const anyone = <Member>(member: Member): Member => member

/** The decision for a method that no rule can narrow: see `gatedMethod`. */
export const wholeCollections =
  (entrance: Entrance) =>
  <F extends Method>(method: F) =>
    gatedMethod(entrance, method)

const gatedStream = <F extends (...args: Array<any>) => Stream.Stream<unknown, unknown>>(
  entrance: Entrance,
  method: F
) => {
  const open = gatedMethod(entrance, (...args: Parameters<F>) => Effect.succeed(method(...args)))
  return ((...args: Parameters<F>) => Stream.unwrap(open(...args))) as unknown as F
}

const everything: Visible = { has: () => true, narrow: (request) => request }

/** `describe` and `builds` show no document. `explain` would count those that a rule hides. */
export const gatedDocuments = <E>(
  entrance: Entrance,
  documents: Documents<E> & Queries<E>
): Documents<E> & Queries<E> => {
  const reading = <A, E2>(collection: string, read: (visible: Visible) => Effect.Effect<A, E2>) =>
    Effect.withFiber<A, E2>((fiber) => {
      const gate = entrance.gateIn(fiber.context)
      // The database itself refuses a request that names no collection.
      if (gate === undefined || typeof collection !== "string") return read(everything)
      const actor = fiber.getRef(Acting)
      const place = fiber.getRef(CurrentPlace) ?? entrance.place
      const door = entrance.narrows ? "read" : "direct"
      const decision = gate.decide({ collection }, door, actor, place)
      if (decision === "all") return read(everything)
      if (decision !== "ruled") return Effect.die(decision)
      // Every read may fail with `Unavailable`.
      return Effect.flatMap(
        gate.visibleTo(actor as Named, collection, place) as Effect.Effect<Visible>,
        read
      )
    })
  return derive(documents, {
    get: (get) => (collection, id, options) =>
      reading(collection, (visible) =>
        Effect.mapEager(
          get(collection, id, options),
          Option.filter((found) => visible.has(found))
        )
      ),
    read: (read) => (query, options) =>
      reading(query?.collection, (visible) => read(visible.narrow(query), options)),
    count: (count) => (collection, filter, options) =>
      reading(collection, (visible) =>
        count(collection, visible.narrow({ filter }).filter, options)
      ),
    aggregate: (aggregate) => (query, options) =>
      reading(query?.collection, (visible) => aggregate(visible.narrow(query), options)),
    distinct: (distinct) => (collection, path, filter, options) =>
      reading(collection, (visible) =>
        distinct(collection, path, visible.narrow({ filter }).filter, options)
      ),
    explain: wholeCollections(entrance),
    execute: wholeCollections(entrance),
    watch: (watch) => gatedStream(entrance, watch),
    live: (live) => gatedStream(entrance, live),
    describe: anyone,
    builds: anyone
  })
}

/** Asks at each step, since the actor may change inside the body. */
export const gatedTransaction =
  <E>(entrance: Entrance, transaction: RunTransaction<E>): RunTransaction<E> =>
  (body, options) =>
    transaction((tx) => body(gatedSteps(entrance, tx)), options)

const gatedSteps = (entrance: Entrance, tx: Transaction): Required<Transaction> => ({
  collection: (definition) => {
    const methods = tx.collection(definition)
    const gated = Record.map(methods as unknown as Record<string, Method>, (method) =>
      gatedMethod(entrance, method, definition.collection)
    )
    return Object.assign(Object.create(methods), gated)
  },
  find: gatedMethod(entrance, tx.find),
  count: gatedMethod(entrance, tx.count),
  execute: gatedMethod(entrance, tx.execute)
})

const guardStream = <A, E2>(stream: Stream.Stream<A, E2>) =>
  Stream.unwrap(guardRead(Effect.succeed(stream)))

export const guardReads = <E>(documents: Documents<E> & Queries<E>): Documents<E> & Queries<E> => ({
  ...documents,
  read: (...args) => guardRead(documents.read(...args)),
  get: (...args) => guardRead(documents.get(...args)),
  count: (...args) => guardRead(documents.count(...args)),
  aggregate: (...args) => guardRead(documents.aggregate(...args)),
  distinct: (...args) => guardRead(documents.distinct(...args)),
  watch: (...args) => guardStream(documents.watch(...args)),
  live: (...args) => guardStream(documents.live(...args))
})
