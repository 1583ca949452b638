/**
 * Wraps one side of a simulated connection as an Effect `Socket`. Releasing the writer sends a FIN, releasing
 * the reader closes this side, and writing a close event resets the connection.
 */
import { concat } from "effect/Bytes"
import * as Effect from "effect/Effect"
import * as Socket from "effect/socket/Socket"
import type { SimConnection, Side } from "./SimConnection.ts"

export const simSocket = (connection: SimConnection, side: Side): Socket.Socket => {
  const reader: Socket.Reader = {
    pull: side.incoming.read,
    upgrade: Socket.SocketUpgradeError.unsupported
  }
  const writer: Socket.Writer = {
    writeAll: (chunks) => Effect.suspend(() => side.outgoing.write(concatChunks(chunks))),
    write: (chunk) =>
      Socket.isCloseEvent(chunk)
        ? Effect.sync(() => connection.abort(side))
        : Effect.suspend(() => side.outgoing.write(concatChunks([chunk])))
  }
  return Socket.make({
    reader: Effect.acquireRelease(Effect.succeed(reader), () =>
      Effect.sync(() => connection.close(side))
    ),
    writer: Effect.acquireRelease(Effect.succeed(writer), () =>
      Effect.sync(() => side.outgoing.finish())
    )
  })
}

/** Concatenates chunks into a new buffer, so that the two sides never share memory. */
const concatChunks = (chunks: ReadonlyArray<Uint8Array | string>): Uint8Array =>
  concat(
    chunks.map((chunk) => (typeof chunk === "string" ? new TextEncoder().encode(chunk) : chunk))
  )
