/**
 * Carries Effect's RPC between runners (the processes of Effect Cluster) over the nodes' own connections.
 *
 * The caller opens a channel, sends its messages one batch at a time, and long-polls for the responses. Any
 * failure ends the channel and fails its requests, as a broken socket would. The next request opens another.
 *
 * On the wire, requests and replies are lists of strings:
 *
 * - `open`: `[]`, answered with the channel's key, `[the server's boot id, channel id]`.
 * - `send`: `[...key, the sender's database version, ...messages]`, each message as JSON.
 * - `receive`: `key`, answered with a batch of responses as JSON.
 */
import { NodeRequests } from "@distri/features/node/NodeRequests"
import { Database } from "@distri/database/node/Database"
import { CallFailed } from "@distri/log/protocol/RaftTransport"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import { RpcClientProtocol } from "effect/cluster/Runners"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as RpcClient from "effect/rpc/RpcClient"
import { RpcClientDefect, RpcClientError } from "effect/rpc/RpcClientError"
import * as RpcMessage from "effect/rpc/RpcMessage"
import type { CodecFor } from "effect/rpc/RpcSerialization"
import * as RpcServer from "effect/rpc/RpcServer"
import * as Schema from "effect/Schema"
import { toJson } from "../storage/collections.ts"

const topics = { open: "cluster/open", send: "cluster/send", receive: "cluster/receive" }
const longPollMs = 2000
/** Either side closes a channel after at least this long without traffic from the other. */
const idleTimeoutMs = 6000
const messageBytesMax = 1024 * 1024
/**
 * A batch ends with the message that takes it past this many UTF-16 code units. That message has at most
 * `messageBytesMax`, so the batch stays below the 2 MiB that `NodeRequests` carries.
 */
const batchLengthThreshold = 256 * 1024

export const codecFor = Schema.toCodecJson as CodecFor
const features = { codecFor, supportsAck: true, supportsTransferables: false }

type RequestId = string | number

class Outbox {
  readonly #messages: Array<string> = []
  readonly hasMessages = Latch.makeUnsafe()

  push(message: string): void {
    this.#messages.push(message)
    this.hasMessages.openUnsafe()
  }

  takeBatch(): ReadonlyArray<string> {
    let length = 0
    const last = this.#messages.findIndex(
      (message) => (length += message.length) > batchLengthThreshold
    )
    const batch = this.#messages.splice(0, last === -1 ? Infinity : last + 1)
    if (this.#messages.length === 0) this.hasMessages.closeUnsafe()
    return batch
  }
}

const makeServer = RpcServer.Protocol.make(
  Effect.fnUntraced(function* (deliver) {
    const { serve } = yield* NodeRequests
    const { barrier, version } = yield* Database
    // Distinguishes the channels of this process from those before a restart.
    const bootId = yield* (yield* SecureRandom).ulid
    const disconnects = yield* Queue.make<number>()
    const channels = new Map<number, { readonly outbox: Outbox; wasTouched: boolean }>()
    const context = yield* Effect.context<never>()
    let lastChannelId = 0

    /** Finds the channel whose key starts the request, and keeps it from being closed as idle. */
    const touchChannel = ([keyBootId, id]: ReadonlyArray<string>) => {
      const channel = keyBootId === bootId ? channels.get(Number(id)) : undefined
      if (channel === undefined) return Effect.fail(new CallFailed({ started: false }))
      channel.wasTouched = true
      return Effect.succeed({ id: Number(id), outbox: channel.outbox })
    }
    const handleOpen = Effect.sync(() => {
      channels.set(++lastChannelId, { outbox: new Outbox(), wasTouched: true })
      return [bootId, String(lastChannelId)]
    })
    const handleSend = Effect.fnUntraced(function* (body: ReadonlyArray<string>) {
      const { id } = yield* touchChannel(body)
      const [, , senderVersion, ...messages] = body
      // A message may refer to a request that the sender stored in the database. If this node's copy is
      // behind the sender's, catch up first, so that the runner finds the request.
      if ((yield* version) < Number(senderVersion))
        yield* Effect.ignore(Effect.timeout(barrier, "1 second"))
      for (const message of messages)
        yield* deliver(id, JsonMarks.parse(message) as RpcMessage.FromClientEncoded)
      return []
    }, Effect.setContext(context))
    const handleReceive = Effect.fnUntraced(function* (body: ReadonlyArray<string>) {
      const { outbox } = yield* touchChannel(body)
      yield* Effect.timeoutOption(outbox.hasMessages.await, longPollMs)
      return outbox.takeBatch()
    })
    yield* serve(topics.send, handleSend)
    yield* serve(topics.receive, handleReceive)
    yield* serve(topics.open, () => handleOpen)

    // Closes the channels that had no request since the previous pass.
    yield* Effect.sync(() => {
      for (const [id, channel] of channels) {
        if (!channel.wasTouched && channels.delete(id)) Queue.offerUnsafe(disconnects, id)
        channel.wasTouched = false
      }
    }).pipe(Effect.delay(idleTimeoutMs), Effect.forever, Effect.forkScoped)

    return {
      ...features,
      disconnects,
      send: (channelId: number, response: RpcMessage.FromServerEncoded) =>
        Effect.map(
          encodeResponse(response, (requestId) =>
            deliver(channelId, { _tag: "Interrupt", requestId })
          ),
          (text) => channels.get(channelId)?.outbox.push(text)
        ),
      end: () => Effect.void,
      clientIds: Effect.sync(() => new Set(channels.keys())),
      initialMessage: Effect.succeedNone,
      supportsSpanPropagation: false,
      supportsNotifications: false
    }
  })
)

/** A response that is too large ends its request with a defect, and stops a handler that still streams. */
const encodeResponse = (
  response: RpcMessage.FromServerEncoded,
  interrupt: (requestId: RequestId) => Effect.Effect<void>
) =>
  Effect.catchTag(
    toJson("a result", withoutFiberIds(response), messageBytesMax),
    "MessageTooLarge",
    ({ message, name }) => {
      const encodedDefect = { name, message }
      if (!("requestId" in response))
        return Effect.succeed(JSON.stringify(RpcMessage.ResponseDefectEncoded(encodedDefect)))
      const requestId = RpcMessage.RequestId(response.requestId)
      const failure = RpcMessage.ResponseExitDieEncoded({ requestId, encodedDefect })
      return Effect.as(Effect.forkDetach(interrupt(requestId)), JSON.stringify(failure))
    }
  )

/** Effect numbers fibers per process, so their ids would differ between two simulations of a seed. */
const withoutFiberIds = (response: RpcMessage.FromServerEncoded): RpcMessage.FromServerEncoded => {
  if (response._tag !== "Exit" || response.exit._tag === "Success") return response
  const cause = response.exit.cause.map((reason) =>
    reason._tag === "Interrupt" ? { ...reason, fiberId: null } : reason
  )
  return { ...response, exit: { _tag: "Failure", cause } }
}

/** The caller's end of a channel. It renumbers requests, since Effect's ids differ between simulations. */
class Channel {
  readonly outbox = new Outbox()
  /** Maps Effect's id of each pending request to its id on the wire. */
  readonly wireIds = new Map<RequestId, number>()
  /** `clientId` identifies the RPC client that made the request; several can share the channel. */
  readonly requestsByWireId = new Map<
    RequestId,
    { readonly clientId: number; readonly id: RequestId }
  >()
  lastWireId = 0

  send(clientId: number, message: RpcMessage.FromClientEncoded): Effect.Effect<void> {
    if (message._tag === "Request") {
      const wireId = ++this.lastWireId
      const encoded = toJson("a request", { ...message, id: wireId }, messageBytesMax)
      // Eager: if the fiber yielded here, the channel could end before it has recorded the request.
      return Effect.orDie(
        Effect.mapEager(encoded, (text) => {
          this.wireIds.set(message.id, wireId)
          this.requestsByWireId.set(wireId, { clientId, id: message.id })
          this.outbox.push(text)
        })
      )
    }
    const wireId = "requestId" in message ? this.wireIds.get(message.requestId) : undefined
    // Drops a message that belongs to no pending request.
    if (wireId === undefined) return Effect.void
    if (message._tag === "Interrupt") this.forget(wireId)
    this.outbox.push(JSON.stringify({ ...message, requestId: wireId }))
    return Effect.void
  }

  forget(wireId: RequestId): void {
    const request = this.requestsByWireId.get(wireId)
    if (request !== undefined) this.wireIds.delete(request.id)
    this.requestsByWireId.delete(wireId)
  }
}

const makeClient = (nodeName: string) =>
  RpcClient.Protocol.make(
    Effect.fnUntraced(function* (deliver) {
      const nodes = yield* NodeRequests
      const { version } = yield* Database
      const call = (topic: string, body: ReadonlyArray<string>) =>
        Effect.timeout(nodes.call(nodeName, topic, body), idleTimeoutMs)
      let channel = new Channel()

      const sendBatch = Effect.fnUntraced(function* (key: ReadonlyArray<string>) {
        yield* channel.outbox.hasMessages.await
        const batch = channel.outbox.takeBatch()
        yield* call(topics.send, [...key, String(yield* version), ...batch])
      })
      const receiveBatch = Effect.fnUntraced(function* (key: ReadonlyArray<string>) {
        for (const text of yield* call(topics.receive, key)) {
          const response = JsonMarks.parse(text) as RpcMessage.FromServerEncoded
          // A response that belongs to no request, such as a defect of the server, ends the channel.
          if (!("requestId" in response)) return yield* new CallFailed({ started: true })
          const request = channel.requestsByWireId.get(response.requestId)
          if (request === undefined) continue
          yield* deliver(request.clientId, { ...response, requestId: request.id })
          if (response._tag === "Exit") channel.forget(response.requestId)
        }
      })
      const failAndReplaceChannel = (cause: unknown) => {
        const requests = channel.requestsByWireId
        channel = new Channel()
        const reason = new RpcClientDefect({
          message: `the runner ${nodeName} did not answer`,
          cause
        })
        const error = new RpcClientError({ reason })
        return Effect.forEach(requests.values(), ({ clientId, id }) =>
          deliver(clientId, { _tag: "ClientProtocolError", error, requestIds: [id] })
        )
      }

      yield* Effect.gen(function* () {
        yield* channel.outbox.hasMessages.await
        const key = yield* call(topics.open, [])
        return yield* Effect.raceFirst(
          Effect.forever(sendBatch(key)),
          Effect.forever(receiveBatch(key))
        )
      }).pipe(Effect.catch(failAndReplaceChannel), Effect.forever, Effect.forkScoped)

      return {
        ...features,
        send: (clientId: number, message: RpcMessage.FromClientEncoded) =>
          Effect.suspend(() => channel.send(clientId, message))
      }
    })
  )

/** The `host` of a runner's address is the name of its node. */
export const layer = Layer.merge(
  Layer.effect(RpcServer.Protocol, makeServer),
  Layer.effect(
    RpcClientProtocol,
    Effect.map(Effect.all([NodeRequests, Database]), ([nodes, database]) => ({
      codecFor,
      make: ({ host }) =>
        makeClient(host).pipe(
          Effect.provideService(NodeRequests, nodes),
          Effect.provideService(Database, database)
        )
    }))
  )
)
