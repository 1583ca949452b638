/**
 * Lets a process reach its own listener through memory: no socket, no system call, no TLS.
 *
 * The connections have the framing and the limits of any other, and the proof that the process's own key would
 * give them. Bytes arrive in a later turn of the event loop, as from a socket. So the calls of one turn travel
 * together, and a loop of calls starves no timer.
 */
import { concat } from "effect/Bytes"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import { Scheduler, type SchedulerDispatcher } from "effect/Scheduler"
import * as Acceptor from "./Acceptor.ts"
import type { Address } from "./Address.ts"
import type { ByteSocket, Events } from "./ByteSocket.ts"
import * as FramedSocket from "./FramedSocket.ts"
import { local, type Proof } from "./Proof.ts"
import { DialFailed, type Listener, type Transport } from "./Transport.ts"
import * as TransportLimits from "./TransportLimits.ts"

/**
 * Returns a transport that dials `address` through memory, and all others as `transport` does. The returned
 * listener accepts both kinds of connection.
 */
export const make = Effect.fnUntraced(function* (
  transport: Transport["Service"],
  listener: Listener,
  address: Address
) {
  const limits = yield* TransportLimits.current
  const acceptor = yield* Acceptor.make(limits)
  const dispatcher = (yield* Scheduler).makeDispatcher()
  const backlog = yield* Queue.unbounded<ByteSocket>()
  const proof: Proof =
    transport.ownProof ?? (transport.isProven === true ? { _tag: "Node" } : local)

  const dialSelf = Effect.suspend(() => {
    const [there, back] = [new Pipe(dispatcher), new Pipe(dispatcher)]
    return Queue.offerUnsafe(backlog, socketOf(there, back, proof))
      ? FramedSocket.make(opened(socketOf(back, there, proof)), { remote: address, limits })
      : Effect.fail(new DialFailed({ address, reason: "the node has stopped", isRefused: true }))
  })
  const acceptSelf: Listener["run"] = (handler) =>
    Queue.take(backlog).pipe(
      Effect.flatMap((socket) => acceptor.accept(opened(socket), "this process", handler)),
      Effect.forever,
      Effect.ensuring(Effect.andThen(Queue.shutdown(backlog), acceptor.closeAll))
    )
  return {
    transport: { ...transport, dial: (to) => (to === address ? dialSelf : transport.dial(to)) },
    listener: {
      address: listener.address,
      run: (handler) => Effect.raceFirst(listener.run(handler), acceptSelf(handler))
    }
  } satisfies { transport: Transport["Service"]; listener: Listener }
})

const opened = (socket: ByteSocket) =>
  Effect.acquireRelease(Effect.succeed(socket), () => Effect.sync(socket.destroy))

/** While more bytes than this are unread, the writer waits. */
const unreadMaxBytes = 64 * 1024

/** One direction of a connection. */
class Pipe {
  reader: Events | undefined
  writer: Events | undefined
  isPaused = true
  /** Set by the first `finish`: what the reader learns after the last byte. */
  #last: ((reader: Events) => void) | undefined
  #chunks: Array<Uint8Array> = []
  #unreadBytes = 0
  #flushes: Array<() => void> = []
  #isScheduled = false
  readonly #dispatcher: SchedulerDispatcher

  constructor(dispatcher: SchedulerDispatcher) {
    this.#dispatcher = dispatcher
  }

  /** Copies the bytes, so that a caller and a handler never share memory. */
  write(buffers: ReadonlyArray<Uint8Array>): boolean {
    if (this.#last !== undefined) return true
    // As one chunk, or the reader would copy each large frame again.
    const chunk = concat(buffers)
    this.#chunks.push(chunk)
    this.#unreadBytes += chunk.length
    this.schedule()
    return this.#unreadBytes <= unreadMaxBytes
  }

  defer(flush: () => void): void {
    this.#flushes.push(flush)
    this.schedule()
  }

  finish(last: (reader: Events) => void): void {
    this.#last ??= last
    this.schedule()
  }

  schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#dispatcher.scheduleTask(this.#turn, 0)
  }

  /** What the deferred flushes write is delivered in the same turn. */
  readonly #turn = () => {
    for (let flush; (flush = this.#flushes.shift());) flush()
    this.#isScheduled = false
    if (this.isPaused || this.reader === undefined) return
    const chunks = this.#chunks
    const isWriterWaiting = this.#unreadBytes > unreadMaxBytes
    const last = this.#last
    this.#chunks = []
    this.#unreadBytes = 0
    for (const chunk of chunks) this.reader.onData(chunk)
    if (last !== undefined) last(this.reader)
    else if (isWriterWaiting) this.writer?.onDrain()
  }
}

const socketOf = (incoming: Pipe, outgoing: Pipe, proof: Proof): ByteSocket => ({
  proof,
  start: (events) => void (incoming.reader = outgoing.writer = events),
  resume: () => {
    if (!incoming.isPaused) return
    incoming.isPaused = false
    incoming.schedule()
  },
  pause: () => void (incoming.isPaused = true),
  write: (buffers) => outgoing.write(buffers),
  end: () => outgoing.finish((reader) => reader.onEnd()),
  destroy: () => {
    incoming.reader = outgoing.writer = undefined
    outgoing.finish((reader) => reader.onError("it was cut"))
  },
  defer: (flush) => outgoing.defer(flush)
})
