/** The ways in which a simulated socket fails. */
import * as Socket from "effect/socket/Socket"

/** `code` is a WebSocket close code, as Effect's `Socket` uses: 1000 is normal, 1006 abnormal. */
const closeError = (code: number) =>
  new Socket.SocketError({ reason: new Socket.SocketCloseError({ code }) })

/** The other side ended the stream normally. */
export const endOfStream = closeError(1000)

/** The connection was reset. */
export const resetError = closeError(1006)

/** A write on a stream that is already closed. A read after this side's own close gets the same error. */
export const closedError = new Socket.SocketError({
  reason: new Socket.SocketWriteError({ cause: new Error("the other side is gone") })
})
