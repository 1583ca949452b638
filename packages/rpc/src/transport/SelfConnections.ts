/**
 * Lets a process reach its own listener through memory: no socket, no system call, no TLS.
 *
 * A call needs no frames either: its request and its reply are passed as objects (`Connection.pass`). The connections
 * have the limits of any other, and the proof that the process's own key would give them.
 *
 * Everything arrives in a later turn of the event loop, so a loop of calls starves no timer. The calls of one turn
 * are also served together, which is faster than one at a time because their code stays in the CPU's caches.
 */
import type { NonEmptyReadonlyArray } from "effect/Array"
import { concat } from "effect/Bytes"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import * as Queue from "effect/Queue"
import { Scheduler, type SchedulerDispatcher } from "effect/Scheduler"
import { Slab } from "@distri/raft/wire/Slab"
import type { Address } from "./Address.ts"
import { local, type Proof } from "./Proof.ts"
import {
  type Connection,
  ConnectionLost,
  DialFailed,
  type Listener,
  type Transport
} from "./Transport.ts"

/**
 * Returns a transport that dials `address` through memory, and all others as `transport` does. The returned
 * listener accepts both kinds of connection.
 */
export const make = Effect.fnUntraced(function* (
  transport: Transport["Service"],
  listener: Listener,
  address: Address
) {
  const dispatcher = (yield* Scheduler).makeDispatcher()
  const backlog = yield* Queue.unbounded<Connection>()
  const handlers = yield* FiberSet.make()
  const proof: Proof =
    transport.ownProof ?? (transport.isProven === true ? { _tag: "Node" } : local)

  const connect = Effect.suspend(() => {
    const [there, back] = [new Pipe(dispatcher, "this process"), new Pipe(dispatcher, address)]
    return Queue.offerUnsafe(backlog, connectionOf(there, back, proof))
      ? Effect.succeed(connectionOf(back, there, proof))
      : Effect.fail(new DialFailed({ address, reason: "the node has stopped", isRefused: true }))
  })
  const dialSelf = Effect.acquireRelease(connect, ({ close }) => close)
  const acceptSelf: Listener["run"] = (handler) => {
    const serve = (connection: Connection) =>
      Effect.suspend(() => handler(connection)).pipe(
        Effect.ensuring(connection.close),
        Effect.catch((error) => Effect.logDebug("a connection ended with an error", error)),
        Effect.catchDefect((defect) =>
          Effect.logError("a connection handler failed with a defect", defect)
        ),
        FiberSet.run(handlers)
      )
    return Queue.take(backlog).pipe(
      Effect.flatMap(serve),
      Effect.forever,
      Effect.ensuring(Effect.andThen(Queue.shutdown(backlog), FiberSet.clear(handlers)))
    )
  }
  return {
    transport: { ...transport, dial: (to) => (to === address ? dialSelf : transport.dial(to)) },
    listener: {
      address: listener.address,
      run: (handler) => Effect.raceFirst(listener.run(handler), acceptSelf(handler))
    }
  } satisfies { transport: Transport["Service"]; listener: Listener }
})

/** While frames of more bytes than this are unread, the writer waits. */
const unreadMaxBytes = 256 * 1024

type Frames = NonEmptyReadonlyArray<Uint8Array>

/** One direction of a connection. */
class Pipe {
  /** The name of the writer, for the reader. */
  readonly remote: string
  readonly #dispatcher: SchedulerDispatcher
  readonly #hasRoom = Latch.makeUnsafe(true)
  #unread: Array<object> = []
  #unreadBytes = 0
  #reader: ((frames: Effect.Effect<Frames, ConnectionLost>) => void) | undefined
  /** What the reader gets after the last frame, and the writer at once. */
  #error: ConnectionLost | undefined
  #isScheduled = false

  constructor(dispatcher: SchedulerDispatcher, remote: string) {
    this.#dispatcher = dispatcher
    this.remote = remote
  }

  /** Returns false if the pipe has ended or is full. */
  write(item: object, bytes: number): boolean {
    if (this.#error !== undefined || !this.#hasRoom.isOpen()) return false
    this.#unread.push(item)
    if ((this.#unreadBytes += bytes) > unreadMaxBytes) this.#hasRoom.closeUnsafe()
    this.#schedule()
    return true
  }

  send(frame: Uint8Array): Effect.Effect<void, ConnectionLost> {
    return Effect.suspend(() => {
      if (this.#error !== undefined) return Effect.fail(this.#error)
      return this.write(frame, frame.length)
        ? Effect.void
        : Effect.andThen(this.#hasRoom.await, this.send(frame))
    })
  }

  readonly receive = Effect.callback<Frames, ConnectionLost>((resume) => {
    this.#reader = resume
    if (this.#unread.length > 0 || this.#error !== undefined) this.#schedule()
    return Effect.sync(() => (this.#reader = undefined))
  })

  end(reason: ConnectionLost["reason"], detail: string): void {
    this.#error ??= new ConnectionLost({ remote: this.remote, reason, detail })
    if (reason !== "Ended") this.#unread = []
    this.#hasRoom.openUnsafe()
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#dispatcher.scheduleTask(this.#deliver, 0)
  }

  readonly #deliver = () => {
    const [reader, unread] = [this.#reader, this.#unread]
    this.#isScheduled = false
    if (reader === undefined || (unread.length === 0 && this.#error === undefined)) return
    this.#reader = undefined
    this.#unread = []
    this.#unreadBytes = 0
    this.#hasRoom.openUnsafe()
    reader(unread.length > 0 ? Effect.succeed(unread as never) : Effect.fail(this.#error!))
  }
}

const noBytes = new Uint8Array()

/** Copies each frame, so that a caller and a handler never share memory. */
const connectionOf = (incoming: Pipe, outgoing: Pipe, proof: Proof): Connection => {
  const end = (reason: ConnectionLost["reason"], detail: string) =>
    Effect.sync(() => {
      incoming.end("Closed", "this side closed it")
      outgoing.end(reason, detail)
    })
  return {
    remote: incoming.remote,
    proof,
    send: (head, body = noBytes) => outgoing.send(concat([head, body])),
    offer: (head, headBytes, body) =>
      outgoing.write(concat([head.subarray(0, headBytes), body]), headBytes + body.length),
    pass: (message) => outgoing.write({ ...message, body: copyOf(message.body) }, 0),
    receive: incoming.receive,
    close: end("Ended", "the other side ended it"),
    cut: end("Broken", "it was cut")
  }
}

/** Not the slab of `copyToSlab`, whose log entries live much longer. */
const slab = new Slab()

const copyOf = (body: Uint8Array): Uint8Array => {
  const copy = slab.allocate(body.length)
  copy.set(body)
  return copy
}
