/** Gives the programs on a node copies of what they read, because the replica must not change in place (DB49). */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { copy } from "@distri/store/value/Copy"
import type { Database } from "../Database.ts"

type Service = Database["Service"]

const originals = new WeakMap<Service, Service>()

/** The database without the copies, for code that only encodes what it reads. */
export const withoutCopies = (database: Service): Service => originals.get(database) ?? database

/** `transaction` and `documents.live` make their own copies. */
export const withCopies = (database: Service): Service => {
  const { documents, getAll, getNow } = database
  const execute = copying(database.executeForRemoteCaller)
  const copied: Service = {
    ...database,
    documents: {
      ...documents,
      execute: copying(documents.execute),
      read: copying(documents.read),
      get: mapping(documents.get, Option.map(copy)),
      aggregate: mapping(documents.aggregate, (all) => ({ ...all, groups: all.groups.map(copy) })),
      distinct: mapping(documents.distinct, (values) => values.map(copy)),
      explain: copying(documents.explain),
      describe: copying(documents.describe!),
      watch: (spec) => Stream.map(documents.watch(spec), copy)
    },
    executeForRemoteCaller: execute,
    executeFromAfar: execute,
    executeAll: mapping(database.executeAll, (results) => results.map(Result.map(copy))),
    preview: copying(database.preview),
    poll: copying(database.poll),
    getAll: copying(getAll),
    getNow: (...args) => getNow!(...args)?.pipe(Effect.mapEager(Option.map(copy)))
  }
  originals.set(copied, database)
  return copied
}

type Method<Args extends ReadonlyArray<unknown>, A, E> = (...args: Args) => Effect.Effect<A, E>

const mapping =
  <Args extends ReadonlyArray<unknown>, A, E>(
    method: Method<Args, A, E>,
    copyOf: (result: NoInfer<A>) => NoInfer<A>
  ): Method<Args, A, E> =>
  (...args) =>
    Effect.mapEager(method(...args), copyOf)

export const copying = <Args extends ReadonlyArray<unknown>, A, E>(method: Method<Args, A, E>) =>
  mapping(method, copy)
