/** `Queries` for clients. A node computes aggregations; the client maintains its own live queries. */
import * as Effect from "effect/Effect"
import type { Documents } from "../../database/protocol/Documents.ts"
import * as LiveQuery from "../../database/caller/internal/liveQuery.ts"
import * as Pacer from "../../database/caller/internal/pacer.ts"
import type { Queries } from "../../database/protocol/Queries.ts"
import {
  Aggregate,
  Aggregate2,
  Distinct,
  Distinct2
} from "../../database/protocol/QueryServices.ts"
import { pickDefined } from "../../database/protocol/internal/pickDefined.ts"
import type { CallError } from "../CallError.ts"
import { encodeConsistency } from "./readBatcher.ts"
import { type Call, callOptions, withValidFilter } from "./remoteDocuments.ts"

export const make = (
  call: Call,
  read: Documents<CallError>["read"],
  openChanges: LiveQuery.OpenChanges<CallError>
): Effect.Effect<Queries<CallError>> =>
  Effect.map(Pacer.make, (pacer) => ({
    aggregate: ({ collection, ...rest }, options = {}) => {
      const payload = { collection, ...pickDefined(rest), ...encodeConsistency(options) }
      return withValidFilter(payload.filter, (hasLongLists) =>
        call(hasLongLists ? Aggregate2 : Aggregate, payload, callOptions(options.timeout))
      )
    },
    distinct: (collection, path, filter, { limit, skip, ...options } = {}) => {
      const optional = pickDefined({ filter, limit, skip })
      const payload = { collection, path, ...optional, ...encodeConsistency(options) }
      return withValidFilter(payload.filter, (hasLongLists) =>
        call(hasLongLists ? Distinct2 : Distinct, payload, callOptions(options.timeout))
      ).pipe(Effect.map(({ values }) => values))
    },
    live: LiveQuery.make({ read, openChanges, pacer })
  }))
