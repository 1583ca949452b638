/** Reads the log id and database version that a node attaches to its replies. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { Database } from "@distri/database/node/Database"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"

/**
 * Returns a function that reads the current log id and version. The id is empty before the node has joined a
 * log and after its database has stopped applying entries, so that callers do not mistake an abandoned log
 * for the current one. The id is not cached, because a node may switch to another log: a cloud that lost its
 * data starts a new one.
 */
export const makeVersionReader = Effect.gen(function* () {
  const { running, version, versionNow } = yield* Database
  const { identity, identityNow } = yield* ReplicatedLog
  const currentLogId = Effect.match(Effect.andThen(running, identity), {
    onSuccess: (id): string => id,
    onFailure: () => ""
  })
  const slowPath = Effect.zipWith(currentLogId, version, (log, version) => ({ log, version }))
  // The fast path needs the synchronous getters, which are optional.
  if (identityNow === undefined) return () => slowPath
  return () => {
    const logId = identityNow() ?? ""
    const replica = versionNow?.()
    // The types are checked because the synchronous getters of a `Layer.mock` return values of another type.
    return typeof logId === "string" && typeof replica?.version === "number"
      ? Exit.succeed({ log: replica.isRunning ? logId : "", version: replica.version })
      : slowPath
  }
})
