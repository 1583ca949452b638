/**
 * Dispatches the frames of one inbound connection to `Server`, and sends the replies. `Wire.ts` describes the
 * kinds of frames.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { NodeId, UpdateInfo } from "../wire/UpdateInfo.ts"
import type { Response } from "./Endpoint.ts"
import type { Caller, OpenStream, Respond } from "./requestTable.ts"
import type { Server } from "./Server.ts"
import type { Connection, ConnectionLost } from "../transport/Transport.ts"
import { Duplex } from "../wire/Duplex.ts"
import type { ServerContext } from "./ServerConnection.ts"
import { RequestMap } from "../base/pure/RequestMap.ts"
import * as Wire from "../wire/Wire.ts"
import { timeoutMaxMs } from "./admit.ts"
import { asDecoded } from "../wire/directCalls.ts"

/** The `id` of a request that `Server` has not admitted. */
const noId = 0

/** A request whose body is still arriving in chunks. */
interface Upload {
  readonly id: number
  readonly assembler: Wire.BodyAssembler
}

/** The asynchronous work that remains after handling a frame, if any. */
export type FollowUp = Effect.Effect<void, Wire.MalformedFrame | ConnectionLost> | undefined

/** Callbacks for the frames that only nodes may send. */
interface NodeCallbacks extends Pick<ServerContext, "onHeartbeat" | "onRaftFrame"> {
  readonly onReport: (from: NodeId, report: UpdateInfo) => FollowUp
}

/**
 * The unanswered requests of one connection, keyed by `wireId`. The caller assigns `wireId`, which is unique
 * within the connection. `Server` assigns `id`, which is unique within the node.
 */
export class ServedRequests {
  readonly #connection: Connection
  readonly #server: Server["Service"]
  readonly #caller: Caller
  readonly #nodeCallbacks: NodeCallbacks
  readonly #idByWireId = new RequestMap<number>()
  readonly #uploads = new Map<number, Upload>()
  readonly #streams = new Map<number, Pick<Duplex, "handleFrame">>()
  /** Requests that the caller cancelled in the current batch of frames. */
  readonly #cancelledIds: Array<number> = []

  constructor(
    connection: Connection,
    server: Server["Service"],
    caller: Caller,
    nodeCallbacks: NodeCallbacks
  ) {
    this.#connection = connection
    this.#server = server
    this.#caller = caller
    this.#nodeCallbacks = nodeCallbacks
  }

  handleFrame(frame: Uint8Array): FollowUp {
    const decoded = Wire.decode(frame)
    if (Result.isFailure(decoded)) return Effect.fail(decoded.failure)
    const message = decoded.success
    switch (message._tag) {
      case "Request":
        return this.#onRequest(message.id, message.head, message.body)
      case "Chunk":
        return this.#onChunk(message.id, message.body)
      case "Interrupt":
        return void this.#onInterrupt(message.id)
      case "Items":
      case "Credit":
      case "End": {
        // If the stream is no longer open, the frame is dropped.
        const issue = this.#streams.get(message.id)?.handleFrame(message)
        return issue === undefined ? undefined : Wire.failMalformed(issue)
      }
      case "Log":
      case "Node":
      case "Alive":
        return this.#onNodeMessage(message)
      case "Probe":
        return Effect.flatMap(
          this.#server.load(this.#serviceNameIfAllowed(message.service)),
          (load) => this.#connection.send(Wire.encodeLoad(message.id, load))
        )
      default:
        return Wire.failMalformed(`a client sent ${message._tag}`)
    }
  }

  /** Empty if the caller may not call `service`. The load then omits that service's mean handler time. */
  #serviceNameIfAllowed(service: string): string {
    return this.#server.mayCall(service, this.#caller) ? service : ""
  }

  #onNodeMessage(message: Wire.Message & { readonly _tag: "Alive" | "Log" | "Node" }): FollowUp {
    const { identity } = this.#caller
    if (identity._tag !== "Node") return Wire.failMalformed(`a client sent ${message._tag}`)
    const from = identity.node as NodeId
    if (message._tag === "Alive") return this.#nodeCallbacks.onHeartbeat(from)
    if (message._tag === "Node") return this.#nodeCallbacks.onReport(from, message.info)
    const failure = this.#nodeCallbacks.onRaftFrame(from, message.body)
    return failure === undefined ? undefined : Wire.failMalformed(failure.issue)
  }

  cancelAll(): void {
    this.#cancelledIds.push(...this.#idByWireId.values())
    this.flushCancelled()
  }

  /**
   * Call this after each batch of frames. It passes the batch's cancellations to `Server`, the newest request
   * first. In the other order, each cancellation would make room for a queued request that is about to be
   * cancelled too.
   */
  flushCancelled(): void {
    const ids = this.#cancelledIds
    if (ids.length > 1) ids.sort((one, other) => one - other)
    while (ids.length > 0) this.#server.cancel(ids.pop()!)
  }

  #onRequest(wireId: number, given: Wire.RequestHead, body: Uint8Array): FollowUp {
    const head = this.#connection.pass ? asDecoded(given) : given
    if (this.#idByWireId.has(wireId)) return Wire.failMalformed("duplicate request id")
    // A small body comes with the head. A larger one follows in chunks.
    const isInline = head.size <= Wire.inlineMaxBytes
    if (body.length !== (isInline ? head.size : 0))
      return Wire.failMalformed("body size does not match the head")
    // `admit` needs both callbacks before it assigns the id.
    let id = noId
    const respond: Respond = (response, load) => {
      // After an interrupt, the caller may have reused `wireId` for another request.
      if (this.#idByWireId.get(wireId) === id) this.#remove(wireId)
      return this.#replyNow(wireId, response, load)
        ? undefined
        : this.#replyWithTimeout(wireId, response, load, id)
    }
    const open: OpenStream = (load) => this.#openStream(wireId, id, load)
    const admission = this.#server.admit(this.#caller, head, respond, open)
    if ("refusal" in admission) {
      const { refusal } = admission
      // An unauthorized caller does not learn the service's mean handler time.
      const service = refusal._tag === "NotAuthorized" ? "" : head.target.service
      return Effect.flatMap(this.#server.load(service), (load) =>
        this.#replyWithTimeout(wireId, { outcome: "refused", ...admission }, load)
      )
    }
    id = admission.id
    this.#idByWireId.add(wireId, id)
    if (!isInline) {
      this.#uploads.set(wireId, { id, assembler: new Wire.BodyAssembler(head.size) })
      return this.#connection.send(Wire.encodeProceed(wireId))
    }
    this.#server.start(id, body, admission.arrivedMs)
  }

  /** Returns the buffer for the transport to read the next request chunk into. */
  bufferForChunk(wireId: number, bytes: number): Uint8Array | undefined {
    return this.#uploads.get(wireId)?.assembler.bufferForChunk(bytes)
  }

  #onChunk(wireId: number, part: Uint8Array): FollowUp {
    const upload = this.#uploads.get(wireId)
    // The rest of a body whose request was already answered.
    if (upload === undefined) return
    const body = upload.assembler.add(part)
    if (body === "Incomplete") return void this.#server.recordProgress(upload.id)
    if (body === "WrongSize") return Wire.failMalformed("chunk has the wrong size")
    this.#uploads.delete(wireId)
    this.#server.start(upload.id, body)
  }

  #onInterrupt(wireId: number): void {
    const id = this.#idByWireId.get(wireId)
    this.#remove(wireId)
    if (id !== undefined) this.#cancelledIds.push(id)
  }

  #remove(wireId: number): void {
    this.#idByWireId.delete(wireId)
    this.#uploads.delete(wireId)
    this.#streams.delete(wireId)
  }

  #openStream<E>(wireId: number, id: number, load: Wire.LoadHead): Effect.Effect<Duplex<E>> {
    const duplex = new Duplex<E>(this.#connection, wireId)
    if (this.#idByWireId.get(wireId) === id) this.#streams.set(wireId, duplex)
    const reply = Wire.encodeReply(wireId, { outcome: "open", size: 0, load })
    return Effect.as(Effect.ignore(this.#connection.send(reply)), duplex)
  }

  /**
   * Fast path: buffers a small reply synchronously. Returns false if `#replyWithTimeout` must send it
   * instead.
   */
  #replyNow(wireId: number, response: Response, load: Wire.LoadHead): boolean {
    const { offer, pass } = this.#connection
    if (offer === undefined || response.outcome === "refused") return false
    const { body, outcome } = response
    if (body.length > Wire.inlineMaxBytes) return false
    const head = { outcome, size: body.length, load }
    if (pass?.({ _tag: "Reply", id: wireId, head, body } satisfies Wire.Message)) return true
    // `writeReply` fills `Wire.headBuffer`.
    const headBytes = Wire.writeReply(wireId, head)
    return offer(Wire.headBuffer, headBytes, body)
  }

  /**
   * Sends a reply, and reports each sent frame to `Server` as progress of the request `id`. Closes the
   * connection if one frame takes longer than `replyTimeout`, or the whole reply longer than `timeoutMaxMs`.
   */
  #replyWithTimeout(
    wireId: number,
    response: Response,
    load: Wire.LoadHead,
    id = noId
  ): Effect.Effect<void, ConnectionLost> {
    return Effect.catchTag(
      this.#sendReply(wireId, response, load, id),
      "TimeoutError",
      () => this.#connection.close
    )
  }

  #sendReply(
    wireId: number,
    response: Response,
    load: Wire.LoadHead,
    id: number
  ): Effect.Effect<void, ConnectionLost | Cause.TimeoutError> {
    const send = (frameHead: Uint8Array, part: Uint8Array) =>
      this.#connection.send(frameHead, part).pipe(
        Effect.timeout(replyTimeout),
        Effect.map(() => this.#server.recordProgress(id))
      )
    const { body = new Uint8Array(), ...headFields } = response
    const head = Wire.encodeReply(wireId, {
      ...headFields,
      size: body.length,
      load
    })
    if (body.length <= Wire.inlineMaxBytes) return send(head, body)
    const sendChunk = (part: Uint8Array) => send(Wire.encodeChunk(wireId), part)
    return Effect.andThen(
      send(head, new Uint8Array()),
      Effect.forEach(Wire.chunks(body), sendChunk, { discard: true })
    ).pipe(Effect.timeout(timeoutMaxMs))
  }
}

/** A client that does not read its replies for this long is disconnected. */
export const replyTimeout = "30 seconds"
