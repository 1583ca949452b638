/** A proxy on loopback before a PostgreSQL server, which breaks connections at chosen points of the protocol. */
import * as Effect from "effect/Effect"
import * as net from "node:net"

export type Proxy = Effect.Success<ReturnType<typeof make>>

/** The marks of two replies: the outcome of a commit, and `ReadyForQuery` within a transaction. */
const committed = Buffer.from("\0\0\0\x07written")
const inTransaction = Buffer.from("Z\0\0\0\x05T")

/** A silent connection ends after this long, as by the probes of TCP. */
const silentMaxMs = 90_000

class Connection {
  readonly sockets: readonly [client: net.Socket, server: net.Socket]
  /** The bytes that may still pass, in both directions together. */
  #left = Infinity

  constructor(client: net.Socket, server: net.Socket, onReply: (bytes: Buffer) => void) {
    this.sockets = [client, server]
    server.on("data", onReply)
    this.#carry(client, server)
    this.#carry(server, client)
  }

  #carry(from: net.Socket, to: net.Socket): void {
    from.setNoDelay(true).on("error", () => {})
    from.on("data", (bytes: Buffer) => {
      if (this.#left > 0) to.write(bytes.subarray(0, Math.min(bytes.length, this.#left)))
      this.#left = Math.max(0, this.#left - bytes.length)
    })
    from.once("close", () => this.#left > 0 && to.end())
  }

  /** After so many more bytes nothing passes, not even the end of the connection. */
  silence(afterBytes = 0): void {
    this.#left = afterBytes
    setTimeout(() => this.reset(), silentMaxMs).unref()
  }

  reset(): void {
    for (const socket of this.sockets) socket.destroy()
  }
}

/** `target` returns the `HOST:PORT` for a new connection. */
export const make = Effect.fnUntraced(function* (target: () => string) {
  const connections = new Set<Connection>()
  const traps = new Set<(connection: Connection, reply: Buffer) => void>()
  let holds = 0
  const each = (act: (connection: Connection) => void) =>
    Effect.sync(() => connections.forEach(act))
  const flow = ({ sockets }: Connection) => {
    for (const socket of sockets) socket[holds > 0 ? "pause" : "resume"]()
  }
  const hold = (by: number) => Effect.suspend(() => ((holds += by), each(flow)))

  const listener = net.createServer((client) => {
    const [host, port] = target().split(":")
    const connection: Connection = new Connection(client, net.connect(+port!, host), (reply) => {
      for (const trap of traps) trap(connection, reply)
    })
    connections.add(connection)
    for (const socket of connection.sockets)
      socket.once("close", () => {
        if (connection.sockets.every(({ destroyed }) => destroyed)) connections.delete(connection)
      })
    flow(connection)
  })
  const reset = each((connection) => connection.reset())
  yield* Effect.acquireRelease(
    Effect.callback<void>(
      (resume) => void listener.listen(0, "127.0.0.1", () => resume(Effect.void))
    ),
    () => Effect.suspend(() => (listener.close(), reset))
  )

  /** Waits for a reply with `mark`, and acts before the client gets it. */
  const before = (mark: Buffer, act: (connection: Connection, reply: Buffer) => void) =>
    Effect.callback<void>((resume) => {
      const trap = (connection: Connection, reply: Buffer) => {
        if (!reply.includes(mark)) return
        traps.delete(trap)
        act(connection, reply)
        resume(Effect.void)
      }
      traps.add(trap)
      return Effect.sync(() => traps.delete(trap))
    })

  return {
    url: `postgres://distri@127.0.0.1:${(listener.address() as net.AddressInfo).port}/postgres`,
    /** Breaks the open connections. */
    reset,
    /** The open connections carry nothing more, and neither end learns of it. New ones work. */
    silence: each((connection) => connection.silence()),
    /** Holds all bytes back until the scope closes. They arrive then, as by retransmission. */
    hold: Effect.acquireRelease(hold(1), () => hold(-1)),
    /** Completes when a commit has succeeded, and its reply was lost. */
    loseReply: (how: "reset" | "silence") => before(committed, (connection) => connection[how]()),
    /** Calls `act`, and completes, when the client has got the write lock. */
    atLock: (act: () => void) => before(inTransaction, act),
    /** Completes when the client has got the write lock. Its next message then breaks off in the middle. */
    tearMessage: before(inTransaction, (connection, reply) => connection.silence(reply.length + 8))
  }
})
