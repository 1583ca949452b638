/** The protocol between the terminals and the SQL side's application server: one line of JSON for each message. */
import type { Socket } from "node:net"
import { createInterface } from "node:readline"

/** The messages of one turn of the event loop share a system call, as they do on Distri. */
export const writeLine = (socket: Socket, message: object): void => {
  if (!socket.writableCorked) {
    socket.cork()
    setImmediate(() => socket.uncork())
  }
  socket.write(`${JSON.stringify(message)}\n`)
}

/** Ignores errors of the socket, because its `close` event follows them. */
export const readLines = <A>(socket: Socket, receive: (message: A) => void): void => {
  socket.on("error", () => {})
  createInterface({ input: socket })
    .on("error", () => {})
    .on("line", (line) => receive(JSON.parse(line)))
}
