/**
 * Gives Distri's own parts the database from which `gatedDatabase.ts` has derived the public one. Their
 * callers have passed the gate or the option `database`.
 *
 * It is found by the identity of the `Database`, and has no entry in the context. So a program that provides its own
 * `Database`, or wraps that of a node, is never bypassed.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import { databaseKey } from "../protocol/databaseKey.ts"
import type { Database } from "./Database.ts"

type Service = Database["Service"]

/** Only `gatedDatabase.ts` adds to this. */
export const sources = new WeakMap<Service, { readonly raw: Service; readonly uncopied: Service }>()

/** `Database.ts` imports this file. */
const Provided = Context.Service<Database, Service>(databaseKey)

/** `RawDatabase`, for code that has the `Database` as a value. */
export const rawOf = (database: Service): Service => sources.get(database)?.raw ?? database

/** Asks no gate. Its results are copies, so they may be passed to a program (DB49). */
export const RawDatabase: Effect.Effect<Service, never, Database> = Provided.useSync(rawOf)

/** Asks no gate, and returns the replica's own objects. Only for code that encodes what it reads. */
export const UncopiedDatabase: Effect.Effect<Service, never, Database> = Provided.useSync(
  (database) => sources.get(database)?.uncopied ?? database
)
