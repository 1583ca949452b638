/** The handlers of `protocol/DatabaseServicesV2.ts`. */
import type { Database } from "./Database.ts"
import { DatabaseServicesV2 } from "../protocol/DatabaseServicesV2.ts"
import { serveRead } from "./internal/redirect.ts"
import { refuse } from "../protocol/internal/refusals.ts"
import { systemAccessError, systemWriteError } from "./internal/systemCollections.ts"
import { makeWriteHandlers } from "./internal/writeHandlers.ts"

export * from "../protocol/DatabaseServicesV2.ts"

export const makeHandlersV2 = (database: Database["Service"]) => {
  const { execute, executeAll } = makeWriteHandlers(database)
  const handlers = DatabaseServicesV2.of({
    "distri/Execute": ({ operation }) => execute(operation),
    "distri/ExecuteAll": executeAll,
    "distri/Preview": (request) => {
      const { read, write } = request
      const refused = (write && systemWriteError(write)) ?? (read && systemAccessError(read))
      return refused === undefined
        ? serveRead(({ timeout }) => database.preview(request, timeout))
        : refuse(refused)
    },
    "distri/Reserve": (reservation) => database.reserve(reservation)
  })
  // All languages share the handlers.
  const byName = Array.from(DatabaseServicesV2.requests.keys(), (name) => [
    name,
    handlers[name.replace(/\/\d+$/, "") as keyof typeof handlers]
  ])
  return Object.fromEntries(byName) as typeof handlers
}
