/** A read of `db` as a value, which the stages of the data path pass on (`path/stages.ts`). */
import type * as Effect from "effect/Effect"
import type { Read } from "@distri/store/command/Command"
import type { Grouping } from "@distri/store/query/Aggregation"
import type { GroupQuery } from "@distri/store/query/group"
import type { Stored } from "@distri/store/state/State"
import type { Fields } from "@distri/store/value/Value"
import type { Any } from "../database/collection/Collection.ts"
import type { DbRead } from "./DbRead.ts"
import type { Meter } from "./internal/meter.ts"

export type ReadRequest = { readonly definition: Any; readonly mayShare?: boolean | undefined } & (
  | { readonly _tag: "get"; readonly id: string }
  | { readonly _tag: "find"; readonly query: Read & { readonly skip?: number } }
  | { readonly _tag: "count"; readonly query: Read }
  | { readonly _tag: "group"; readonly query: GroupQuery; readonly grouping: Grouping }
)

/** The result of the method of `DbRead` that the request names. */
export type Answer = Stored | undefined | ReadonlyArray<Stored> | number | ReadonlyArray<Fields>

export type Send = (request: ReadRequest) => Effect.Effect<Answer>

/** The service whose methods all call `send`. A method without a request does not compile. */
export const toReader = (
  send: Send,
  meter: Meter,
  skips: boolean
): Required<DbRead["Service"]> => ({
  meter,
  skips,
  get: (definition, id, mayShare) => send({ _tag: "get", definition, id, mayShare }) as never,
  find: (definition, query, mayShare) =>
    send({ _tag: "find", definition, query, mayShare }) as never,
  count: (definition, query) => send({ _tag: "count", definition, query }) as never,
  group: (definition, query, grouping) =>
    send({ _tag: "group", definition, query, grouping }) as never
})

/** The inverse of `toReader`. */
export const perform = (request: ReadRequest, reader: DbRead["Service"]): Effect.Effect<Answer> => {
  switch (request._tag) {
    case "get":
      return reader.get(request.definition, request.id)
    case "find":
      return reader.find(request.definition, request.query)
    case "count":
      return reader.count(request.definition, request.query)
    case "group":
      return reader.group(request.definition, request.query, request.grouping)
  }
}
