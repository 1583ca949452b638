/**
 * Serves one connection: greets, takes frames in, and sends answers back.
 *
 * Reading never waits for a handler: a request is given to the `ServiceRouter`, which responds when it
 * has ended. When the connection ends, everything it asked for is cancelled (CL13).
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Received } from "../log/LogMember.ts"
import type { PeerId } from "../peer/PeerId.ts"
import type { Answer } from "../service/Endpoint.ts"
import * as Handshake from "./Handshake.ts"
import { type Asking, identify, type Identity } from "../service/Access.ts"
import type { Caller, Respond, ServiceRouter } from "../service/ServiceRouter.ts"
import { local } from "../transport/Proof.ts"
import * as Body from "./Body.ts"
import * as Wire from "./Wire.ts"
import { type Connection, type ConnectionLost, consume, type Take } from "../transport/Transport.ts"
import type { ConnectionRoom } from "./internal/ConnectionRoom.ts"
import { inOrder } from "./internal/inOrder.ts"
import { CurrentRefusedNames, nameOf, refusalOfName, type Seen } from "./RefusedNames.ts"
import type { Way } from "../cloud/Names.ts"
import type { NodeId, UpdateInfo } from "../cloud/UpdateInfo.ts"

/** What the sessions of a node share. @category models */
export interface SessionContext {
  readonly node: NodeId
  readonly cluster: string
  readonly router: ServiceRouter["Service"]
  /** Absent: there is room for all that the transport takes. */
  readonly room?: ConnectionRoom
  /** Counts the session of a client while it runs. */
  readonly counted: <A, E>(session: Effect.Effect<A, E>) => Effect.Effect<A, E>
  /** Takes messages of the log from a node; an issue ends the connection. */
  readonly onLog: (from: NodeId, messages: Uint8Array) => Received
  /** Takes what a node says of itself on `way`. */
  readonly onReport: (from: NodeId, report: UpdateInfo, way: Way) => Taken
  /** The connection of a node has ended. */
  readonly onEnd: (way: Way) => void
  /** The last report of a node still holds. Returns what is to do for that, if anything. */
  readonly onAlive: (from: NodeId) => Effect.Effect<void> | undefined
  /** Tells the caller what it may know of the cloud, now and after changes, until interrupted. */
  readonly announce: (
    connection: Connection,
    protocol: number,
    caller: Asking
  ) => Effect.Effect<never>
}

/**
 * Takes over the connection of a peer whose hello names a session. Default: the connection is closed.
 *
 * @category references
 */
export const Relay = Context.Reference<
  (connection: Connection, peer: PeerId, session: string) => Effect.Effect<void>
>("@distri/core/rpc/Relay", { defaultValue: () => () => Effect.void })

/** A connection that sends nothing, not even a ping, for this long is closed. */
const idleMaxMs = 60_000

/**
 * Runs the session until the connection ends. Fails with what ended it: a lost connection is the
 * usual case, a malformed frame closes it.
 *
 * `number` names the connection in this process.
 *
 * @category constructors
 * @since 0.1.0
 */
export const serve = Effect.fnUntraced(function* (
  context: SessionContext,
  connection: Connection,
  number: number
) {
  const { proof = local } = connection
  const full = context.room?.enter(proof)
  if (full !== undefined) return yield* Handshake.refuse(connection, { reason: full, passes: true })
  return yield* Effect.ensuring(
    greet(context, connection, number),
    Effect.sync(() => context.room?.leave(proof))
  )
})

/** Serves the caller, if its hello fits to what is proved of it, and its name is not refused. */
const greet = Effect.fnUntraced(function* (
  context: SessionContext,
  connection: Connection,
  number: number
) {
  const { cluster, node, router } = context
  const { proof = local } = connection
  const names = yield* CurrentRefusedNames
  const seen = names.seenBy(node)
  const greeting = yield* Handshake.answer(
    connection,
    {
      cluster,
      node,
      limits: router.connectionLimits,
      ...(proof._tag === "Nothing" && { tellsPart: true }),
      ...(seen !== undefined && { seen })
    },
    ({ node, seen }) => {
      const identity = identify(proof, node)
      if (typeof identity === "string") return { reason: identity }
      const name = nameOf(identity)
      return name !== undefined && names.has(name, seenOf(identity, seen))
        ? { reason: refusalOfName(name), name }
        : undefined
    }
  )
  const identity = identify(proof, greeting.theirs.node)
  if (typeof identity === "string") return
  const name = nameOf(identity)
  const caller = { connection: number, identity, isLocal: proof._tag === "Local" }
  const { relay } = greeting.theirs
  const session =
    relay !== undefined && identity._tag === "Client"
      ? (yield* Relay)(connection, identity.id, relay)
      : run(context, connection, greeting, caller)
  if (name === undefined) return yield* session
  const refused = names.until(name, seenOf(identity, greeting.theirs.seen))
  yield* Effect.raceFirst(session, Effect.andThen(refused, connection.cut ?? connection.close))
})

/** Only a node has a copy of the database. */
const seenOf = ({ _tag }: Identity, seen: Seen | undefined) => (_tag === "Node" ? seen : undefined)

/** Takes frames in until the connection ends. */
const run = Effect.fnUntraced(function* (
  { announce, counted, onAlive, onEnd, onLog, onReport, router }: SessionContext,
  connection: Connection,
  { protocol, rest }: Handshake.Greeting,
  caller: Caller
) {
  const way: Way = { connection, heardMs: () => heardMs }
  const requests = new Requests(connection, Wire.headsOf(protocol), router, caller, {
    onAlive,
    onLog,
    onReport: (from, report) => onReport(from, report, way)
  })

  connection.placeLarge?.((first, bytes) => requests.place(Wire.chunkOf(first), bytes))

  const { monotonicTimeNanosUnsafe } = yield* Clock.Clock
  const nowMs = () => Number(monotonicTimeNanosUnsafe()) / 1e6
  let heardMs = nowMs()
  const takeAll = inOrder((frame) => {
    const more = requests.take(frame)
    return more === undefined
      ? undefined
      : Effect.timeoutOrElse(more, {
          duration: replyMax,
          orElse: () => malformed("it does not read what it asked for")
        })
  })
  const endGivenUp = Effect.sync(() => requests.endGivenUp())
  const takeRead = (frames: ReadonlyArray<Uint8Array>) => {
    const more = takeAll(frames)
    requests.endGivenUp()
    return more === undefined ? undefined : Effect.andThen(more, endGivenUp)
  }
  const take: Take<Wire.MalformedFrame | ConnectionLost> = (frames) => {
    heardMs = nowMs()
    return takeRead(frames)
  }
  const silent = Effect.suspend(() => {
    const leftMs = heardMs + idleMaxMs - nowMs()
    return leftMs > 0 ? Effect.sleep(leftMs) : malformed("it was silent for 60 s")
  }).pipe(Effect.forever)
  const read = Effect.andThen(
    Effect.suspend(() => takeRead(rest) ?? Effect.void),
    consume(connection, take)
  )
  const session = Effect.raceAllFirst([read, announce(connection, protocol, caller), silent]).pipe(
    Effect.ensuring(Effect.sync(() => requests.cancelAll()))
  )
  yield* caller.identity._tag === "Node"
    ? Effect.ensuring(
        session,
        Effect.sync(() => onEnd(way))
      )
    : counted(session)
})

interface Upload {
  readonly id: number
  readonly assembly: Body.Assembly
}

/** What is still to do for a frame, if anything. */
type Taken = Effect.Effect<void, Wire.MalformedFrame | ConnectionLost> | undefined

/** What only nodes send. */
interface OfNodes extends Pick<SessionContext, "onAlive" | "onLog"> {
  readonly onReport: (from: NodeId, report: UpdateInfo) => Taken
}

/** The requests of one connection that are not answered yet, by the number the caller gave them. */
class Requests {
  readonly #connection: Connection
  readonly #heads: Wire.Heads
  readonly #router: ServiceRouter["Service"]
  readonly #caller: Caller
  readonly #ofNodes: OfNodes
  readonly #ids = new Map<number, number>()
  readonly #uploads = new Map<number, Upload>()
  /** Requests that the caller gave up in this read. */
  readonly #givenUp: Array<number> = []

  constructor(
    connection: Connection,
    heads: Wire.Heads,
    router: ServiceRouter["Service"],
    caller: Caller,
    ofNodes: OfNodes
  ) {
    this.#connection = connection
    this.#heads = heads
    this.#router = router
    this.#caller = caller
    this.#ofNodes = ofNodes
  }

  take(frame: Uint8Array): Taken {
    const decoded = Wire.decode(this.#heads, frame)
    if (Result.isFailure(decoded)) return Effect.fail(decoded.failure)
    const message = decoded.success
    switch (message._tag) {
      case "Request":
        return this.#request(message.id, message.head, message.body)
      case "Chunk":
        return this.#chunk(message.id, message.body)
      case "Interrupt":
        return void this.#interrupt(message.id)
      case "Log":
        return this.#log(message.body)
      case "Node":
        return this.#report(message.info)
      case "Alive":
        return this.#alive()
      case "Probe":
        // If the caller may not call the service, it gets only the load of the node.
        return Effect.flatMap(this.#router.load(this.#known(message.service)), (load) =>
          this.#connection.send(Wire.encodeLoad(message.id, load))
        )
      default:
        return malformed(`a client sent ${message._tag}`)
    }
  }

  #known(service: string): string {
    return this.#router.mayCall(service, this.#caller) ? service : ""
  }

  #log(messages: Uint8Array): Taken {
    const { identity } = this.#caller
    if (identity._tag !== "Node") return malformed("a client sent Log")
    const issue = this.#ofNodes.onLog(identity.node as NodeId, messages)
    return issue === undefined ? undefined : malformed(issue.issue)
  }

  #alive(): Taken {
    const { identity } = this.#caller
    return identity._tag === "Node"
      ? this.#ofNodes.onAlive(identity.node as NodeId)
      : malformed("a client sent Alive")
  }

  #report(report: UpdateInfo): Taken {
    const { identity } = this.#caller
    return identity._tag === "Node"
      ? this.#ofNodes.onReport(identity.node as NodeId, report)
      : malformed("a client sent Node")
  }

  cancelAll(): void {
    this.#givenUp.push(...this.#ids.values())
    this.endGivenUp()
  }

  /** The newest first: the end of one that runs would start the next, only to end that as well. */
  endGivenUp(): void {
    const ids = this.#givenUp
    if (ids.length > 1) ids.sort((one, other) => one - other)
    while (ids.length > 0) this.#router.cancel(ids.pop()!)
  }

  #request(wireId: number, head: Wire.RequestHead, body: Uint8Array): Taken {
    if (this.#ids.has(wireId)) return malformed("a request number is used twice")
    const inline = head.size <= Body.inlineMaxBytes
    if (body.length !== (inline ? head.size : 0)) return malformed("a body of another size")
    let id = 0
    const respond: Respond = (answer, load) => {
      // The caller may have given the number to another request after an interrupt.
      if (this.#ids.get(wireId) === id) {
        this.#ids.delete(wireId)
        this.#uploads.delete(wireId)
      }
      return this.#replyNow(wireId, answer, load) ? undefined : this.#reply(wireId, answer, load)
    }
    const taken = this.#router.arrive(this.#caller, head, respond)
    if ("refusal" in taken) {
      const { refusal } = taken
      const service = refusal._tag === "NotAuthorized" ? "" : head.target.service
      return Effect.flatMap(this.#router.load(service), (load) =>
        this.#reply(wireId, { outcome: "refused", refusal }, load)
      )
    }
    id = taken.id
    this.#ids.set(wireId, id)
    if (!inline) {
      this.#uploads.set(wireId, { id: taken.id, assembly: new Body.Assembly(head.size) })
      return this.#connection.send(Wire.encodeProceed(wireId))
    }
    this.#router.start(taken.id, body, taken.arrivedMs)
  }

  /** Where a part of an upload goes. */
  place(wireId: number, bytes: number): Uint8Array | undefined {
    return this.#uploads.get(wireId)?.assembly.place(bytes)
  }

  #chunk(wireId: number, part: Uint8Array): Taken {
    const upload = this.#uploads.get(wireId)
    // The rest of a body whose request was already answered.
    if (upload === undefined) return
    const body = upload.assembly.add(part)
    if (body === "Incomplete") return this.#router.progress(upload.id) as undefined
    if (body === "WrongSize") return malformed("a part of another size")
    this.#uploads.delete(wireId)
    this.#router.start(upload.id, body)
  }

  #interrupt(wireId: number): void {
    const id = this.#ids.get(wireId)
    this.#ids.delete(wireId)
    this.#uploads.delete(wireId)
    if (id !== undefined) this.#givenUp.push(id)
  }

  /** Queues a small answer at once. `false`: it has to be sent. */
  #replyNow(wireId: number, answer: Answer, load: Wire.LoadHead): boolean {
    const { offer } = this.#connection
    if (offer === undefined || answer.outcome === "refused") return false
    const { body, outcome } = answer
    if (body.length > Body.inlineMaxBytes) return false
    const length = Wire.writeReply(this.#heads, wireId, { outcome, size: body.length, load })
    return offer(Wire.written, length, body)
  }

  #reply(wireId: number, answer: Answer, load: Wire.LoadHead): Effect.Effect<void, ConnectionLost> {
    return Effect.timeoutOrElse(this.#send(wireId, answer, load), {
      duration: replyMax,
      orElse: () => this.#connection.close
    })
  }

  #send(wireId: number, answer: Answer, load: Wire.LoadHead): Effect.Effect<void, ConnectionLost> {
    const { send } = this.#connection
    const encode = (head: Omit<Wire.ReplyHead, "load">) =>
      Wire.encodeReply(this.#heads, wireId, { ...head, load })
    if (answer.outcome === "refused") return send(encode({ ...answer, size: 0 }))
    const { body, outcome } = answer
    const head = encode({ outcome, size: body.length })
    if (body.length <= Body.inlineMaxBytes) return send(head, body)
    const { bytesWithReply } = this.#heads
    return Effect.andThen(
      send(head, body.subarray(0, bytesWithReply)),
      Effect.forEach(
        Body.chunks(body, bytesWithReply),
        (part) => send(Wire.encodeChunk(wireId), part),
        {
          discard: true
        }
      )
    )
  }
}

const malformed = (issue: string) => Effect.fail(new Wire.MalformedFrame({ issue }))

/** A client that does not read its answers for this long is cut off. */
const replyMax = "30 seconds"
