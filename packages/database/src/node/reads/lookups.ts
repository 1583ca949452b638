/** Serves reads by id. `reads.ts` describes them. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { pageMaxBytes } from "@distri/store/command/Limits"
import { get } from "@distri/store/query/locate"
import type { State } from "@distri/store/state/State"
import type { ExternalDocuments, Run } from "@distri/log/protocol/ExternalDocuments"
import { CurrentRequest, type Request } from "@distri/rpc/request/RequestContext"
import type { ReadError } from "../../protocol/DatabaseError.ts"
import type { Found, ReadOptions } from "../../protocol/Documents.ts"
import type { ReadConsistency } from "../replica/readConsistency.ts"
import { refuseRead } from "../../protocol/refusals.ts"
import type { Replica } from "../replica/replica.ts"

export const make = ({ stateFor, stateNow }: ReadConsistency) => {
  // Hot path: a read that need not wait does the lookup synchronously.
  const getNow = (collection: string, id: string, options: ReadOptions, request: Request) => {
    const state = stateNow(options, request)
    return state && lookUp(state, collection, id)
  }
  return {
    getNow,
    get: (collection: string, id: string, options: ReadOptions = {}) =>
      Effect.withFiber(
        ({ context }) =>
          getNow(collection, id, options, Context.get(context, CurrentRequest)) ??
          Effect.flatMap(stateFor(options), (state) => lookUp(state, collection, id))
      ),
    getAll: (collection: string, ids: ReadonlyArray<string>, options: ReadOptions = {}) =>
      Effect.flatMap(stateFor(options), (state) => lookUpAll(state, collection, ids))
  }
}

export type RunAfter = (options: ReadOptions, likely: (state: State) => unknown) => Run

/** Lets an engine load what a read will probably need while the read waits for its barrier. */
export const makeRunAfter =
  (replica: Replica, run: Run, external: ExternalDocuments | undefined): RunAfter =>
  ({ consistency = "linearizable" }, likely) =>
    external === undefined || consistency !== "linearizable"
      ? run
      : external.prefetch(() => likely(replica.current()))

export const makeExternal = ({ stateFor }: ReadConsistency, runAfter: RunAfter) => {
  const lookUpWith = <A>(
    options: ReadOptions,
    begin: (state: State) => Effect.Effect<A, ReadError>
  ) =>
    Effect.suspend(() => {
      const run = runAfter(options, begin)
      return Effect.flatMap(stateFor(options), (state) => Effect.flatten(run(() => begin(state))))
    })
  return {
    getNow: () => undefined,
    get: (collection: string, id: string, options: ReadOptions = {}) =>
      lookUpWith(options, (state) => lookUp(state, collection, id)),
    getAll: (collection: string, ids: ReadonlyArray<string>, options: ReadOptions = {}) =>
      lookUpWith(options, (state) => lookUpAll(state, collection, ids))
  }
}

const lookUp = (
  state: State,
  collection: string,
  id: string
): Effect.Effect<Option.Option<Found>, ReadError> => {
  const result = get(state, collection, id)
  if (result._tag !== "Got") return refuseRead(result)
  if (result.stored === undefined) return Effect.succeedNone
  const { document, rev } = result.stored
  return Effect.succeed(Option.some({ document, rev }))
}

/** Looks up `ids` in order until the reply is full. `null` marks a missing document. */
const lookUpAll = (
  state: State,
  collection: string,
  ids: ReadonlyArray<string>
): Effect.Effect<ReadonlyArray<Found | null>, ReadError> => {
  const all: Array<Found | null> = []
  let bytes = 0
  for (const id of ids) {
    const result = get(state, collection, id)
    if (result._tag !== "Got") return refuseRead(result)
    const { stored } = result
    bytes += stored?.bytes ?? 0
    if (bytes > pageMaxBytes && all.length > 0) break
    all.push(stored === undefined ? null : { document: stored.document, rev: stored.rev })
  }
  return Effect.succeed(all)
}
