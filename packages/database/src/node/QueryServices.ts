/** The handlers of `protocol/QueryServices.ts`. */
import * as Effect from "effect/Effect"
import type { Payload } from "@distri/rpc/service/Service"
import type { Database } from "./Database.ts"
import type { Aggregate, Distinct, Explain, Find, LiveQuery } from "../protocol/QueryServices.ts"
import { livePoll } from "./reads/livePoll.ts"
import * as Pacer from "../caller/pacer.ts"
import { pickDefined } from "../protocol/pickDefined.ts"
import { serveRead } from "./replica/redirect.ts"
import { localChanges } from "./reads/watch.ts"

/** Makes the handlers. A request is one flat object, so most pass it twice: as the query and as options. */
export const makeHandlers = ({ documents, poll: pollWatch }: Database["Service"]) =>
  Effect.map(Pacer.make, (pacer) => {
    const source = { read: documents.read, openChanges: localChanges(pollWatch), pacer }
    return {
      "distri/Find": (request: Payload<typeof Find>) =>
        serveRead(({ timeout }) => documents.read(request, { ...request, timeout })),
      "distri/Explain": (request: Payload<typeof Explain>) =>
        serveRead(({ timeout }) => documents.explain(request, { ...request, timeout })),
      "distri/Aggregate": (request: Payload<typeof Aggregate>) =>
        serveRead(({ timeout }) => documents.aggregate(request, { ...request, timeout })),
      "distri/Distinct": ({ collection, filter, path, ...options }: Payload<typeof Distinct>) =>
        Effect.map(
          serveRead(({ timeout }) =>
            documents.distinct(collection, path, filter, { ...options, timeout })
          ),
          (values) => ({ values })
        ),
      "distri/LiveQuery": (request: Payload<typeof LiveQuery>) => {
        const { collection, filter, projection, sort, ...options } = request
        const query = { collection, ...pickDefined({ filter, projection, sort }) }
        return serveRead(({ timeout }) => livePoll(source, query, { ...options, timeout }))
      }
    }
  })
