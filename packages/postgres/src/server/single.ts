/** Opens one connection without a node, for backups, copies and moves. */
import * as Effect from "effect/Effect"
import { PostgresError, type PostgresOptions } from "./PostgresOptions.ts"
import type { Send } from "../sql/statements.ts"
import * as Connection from "./connection.ts"
import * as Connector from "./connector.ts"
import { type Failure, ServerUnavailable } from "./failure.ts"
import * as Options from "./options.ts"

/** One connection, which has passed the checks of a node's. Closing it rolls back. */
export const connect = Effect.fnUntraced(function* (options: PostgresOptions) {
  const config = yield* Options.resolve(options)
  const { connect: open, title } = Connector.make(config)
  const toError = ({ issue }: Failure) => new PostgresError({ issue: `${title()}: ${issue}` })
  const connection = yield* Effect.mapError(open, toError)
  const send: Send = (statements) =>
    Effect.mapError(
      Connection.send(connection, statements),
      (failure) => new ServerUnavailable(title(), failure)
    )
  return { connection, name: config.name, send, title, toError }
})
