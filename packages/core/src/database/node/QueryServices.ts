/** The handlers of `protocol/QueryServices.ts`. */
import * as Effect from "effect/Effect"
import type { Payload } from "../../rpc/Service.ts"
import type { Database } from "./Database.ts"
import {
  type Aggregate,
  type Distinct,
  type Explain,
  type Find,
  QueryServices
} from "../protocol/QueryServices.ts"
import type { WatchPoll } from "../protocol/WatchPoll.ts"
import { livePoll } from "./internal/livePoll.ts"
import * as Pacer from "../caller/internal/pacer.ts"
import { pickDefined } from "../protocol/internal/pickDefined.ts"
import { redirectUnavailable, serveRead } from "./internal/redirect.ts"
import { localChanges } from "./internal/watch.ts"

export * from "../protocol/QueryServices.ts"

/** Makes the handlers. A request is one flat object, so most pass it twice: as the query and as options. */
export const makeHandlers = ({ documents, poll: pollWatch }: Database["Service"]) =>
  Effect.map(Pacer.make, (pacer) => {
    const source = { read: documents.read, openChanges: localChanges(pollWatch), pacer }
    const find = (request: Payload<typeof Find>) =>
      serveRead(({ timeout }) => documents.read(request, { ...request, timeout }))
    const explain = (request: Payload<typeof Explain>) =>
      serveRead(({ timeout }) => documents.explain(request, { ...request, timeout }))
    const aggregate = (request: Payload<typeof Aggregate>) =>
      serveRead(({ timeout }) => documents.aggregate(request, { ...request, timeout }))
    const distinct = ({ collection, filter, path, ...options }: Payload<typeof Distinct>) =>
      Effect.map(
        serveRead(({ timeout }) =>
          documents.distinct(collection, path, filter, { ...options, timeout })
        ),
        (values) => ({ values })
      )
    const watch = (request: WatchPoll) =>
      Effect.tapErrorTag(pollWatch(request), "Unavailable", redirectUnavailable)
    return QueryServices.of({
      "distri/Find": find,
      "distri/Find2": find,
      "distri/Find3": find,
      "distri/Find4": find,
      "distri/Explain": explain,
      "distri/Explain2": explain,
      "distri/Explain3": explain,
      "distri/Explain4": explain,
      "distri/Aggregate": aggregate,
      "distri/Aggregate2": aggregate,
      "distri/Aggregate3": aggregate,
      "distri/Aggregate4": aggregate,
      "distri/Distinct": distinct,
      "distri/Distinct2": distinct,
      "distri/Distinct3": distinct,
      "distri/Distinct4": distinct,
      "distri/Watch": watch,
      "distri/Watch2": watch,
      "distri/Watch3": watch,
      "distri/Watch4": watch,
      "distri/LiveQuery": ({ collection, filter, projection, sort, ...options }) => {
        const query = { collection, ...pickDefined({ filter, projection, sort }) }
        return serveRead(({ timeout }) => livePoll(source, query, { ...options, timeout }))
      }
    })
  })
