/** Gives the programs on a node copies of what they read, because the replica must not change in place (DB49). */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { copy } from "@distri/store/value/Copy"
import { derive } from "../caller/memberTable.ts"
import type { Documents, Queries } from "../protocol/Documents.ts"

/** For a member that returns no object of the replica, or makes its own copies. */
export const needsNoCopy = <Member>(member: Member): Member => member

export const copiedDocuments = (documents: Documents & Queries): Documents & Queries =>
  derive(documents, {
    execute: copying,
    read: copying,
    get: (get) => mapping(get, Option.map(copy)),
    aggregate: (aggregate) =>
      mapping(aggregate, (all) => ({ ...all, groups: all.groups.map(copy) })),
    distinct: (distinct) => mapping(distinct, (values) => values.map(copy)),
    explain: copying,
    describe: copying,
    watch: (watch) => (spec) => Stream.map(watch(spec), copy),
    count: needsNoCopy,
    builds: needsNoCopy,
    live: needsNoCopy
  })

type Method<Args extends ReadonlyArray<unknown>, A, E> = (...args: Args) => Effect.Effect<A, E>

export const mapping =
  <Args extends ReadonlyArray<unknown>, A, E>(
    method: Method<Args, A, E>,
    copyOf: (result: NoInfer<A>) => NoInfer<A>
  ): Method<Args, A, E> =>
  (...args) =>
    Effect.mapEager(method(...args), copyOf)

export const copying = <Args extends ReadonlyArray<unknown>, A, E>(method: Method<Args, A, E>) =>
  mapping(method, copy)
