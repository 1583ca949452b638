import { type Connection, Transport, consume } from "@distri/rpc/transport/Transport"
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as assert from "./assert.ts"
import {
  type Test,
  assertSameFrames,
  bulk,
  pair,
  pattern,
  rawTo,
  receiveCount,
  start,
  turns
} from "./harness.ts"

export const consuming = (test: Test) => {
  test(
    "[TR1] consume delivers all frames, whole, in order and once",
    Effect.gen(function* () {
      const [client, server] = yield* pair
      const sent = Array.from({ length: 300 }, (_, index) => pattern(1 + ((index * 997) % 70_000)))
      yield* start(Effect.forEach(sent, (bytes) => client.send(bytes)))
      assertSameFrames(yield* consumeCount(server, sent.length), sent)
    })
  )

  test(
    "[TR4] consume pauses reading until the effect that `take` returned completes",
    Effect.gen(function* () {
      const [client, server] = yield* pair
      const total = 64 * 1024 * 1024
      let sentBytes = 0
      let takenBytes = 0
      const gate = yield* Deferred.make<void>()
      yield* start(
        Effect.gen(function* () {
          while (sentBytes < total) {
            yield* client.send(bulk)
            sentBytes += bulk.length
          }
        })
      )
      const consuming = yield* start(
        consume(server, (frames) => {
          for (const { length } of frames) takenBytes += length
          return takenBytes < total ? Deferred.await(gate) : Effect.fail("all")
        })
      )
      yield* turns(200)
      assert.isBelow(sentBytes, total / 2)
      assert.isBelow(takenBytes, total / 2)
      yield* Deferred.succeed(gate, undefined)
      assert.strictEqual(yield* Effect.flip(Fiber.join(consuming)), "all")
      assert.strictEqual(takenBytes, total)
    })
  )

  test(
    "[TR4] an interrupted consume loses no frame for the next receiver",
    Effect.gen(function* () {
      const [client, server] = yield* pair
      const sent = [1, 2, 3, 4].map(pattern)
      yield* client.send(sent[0]!)
      assertSameFrames(yield* consumeCount(server, 1), [sent[0]!])
      const unused = yield* start(consume(server, () => undefined))
      yield* Fiber.interrupt(unused)
      yield* client.send(sent[1]!)
      yield* client.send(sent[2]!)
      assertSameFrames(yield* receiveCount(server, 2), sent.slice(1, 3))
      yield* client.send(sent[3]!)
      assertSameFrames(yield* consumeCount(server, 1), [sent[3]!])
      yield* server.send(pattern(7))
      assertSameFrames(yield* receiveCount(client, 1), [pattern(7)])
    })
  )

  test(
    "[TR4] consume ends with the failure or defect of `take`, and the connection stays open",
    Effect.gen(function* () {
      const [client, server] = yield* pair
      const broken = new Error("broken")
      const ways = [
        () => Effect.fail("no"),
        () => Effect.die(broken),
        (): Effect.Effect<void> => {
          throw broken
        }
      ]
      const reasons: Array<unknown> = []
      for (const way of ways) {
        yield* client.send(pattern(5))
        const exit = yield* Effect.exit(consume<string>(server, way))
        reasons.push(Exit.isFailure(exit) && Cause.squash(exit.cause))
      }
      assert.sameItems(reasons, ["no", broken, broken])
      yield* client.send(pattern(6))
      assertSameFrames(yield* receiveCount(server, 1), [pattern(6)])
    })
  )

  test(
    "[TR6] consume delivers the last frames, and then fails with the reason for the disconnect",
    Effect.gen(function* () {
      const [client, server] = yield* pair
      const sent = Array.from({ length: 50 }, (_, index) => pattern(20_000 + index))
      yield* Effect.forEach(sent, (bytes) => client.send(bytes))
      const closing = yield* start(client.close)
      const taken: Array<Uint8Array> = []
      const error = yield* Effect.flip(
        consume(server, (frames) => {
          taken.push(...frames)
          return taken.length % 2 === 0 ? Effect.yieldNow : undefined
        })
      )
      assertSameFrames(taken, sent)
      assert.strictEqual(error._tag === "ConnectionLost" && error.reason, "Ended")
      yield* Fiber.join(closing)
    })
  )

  test(
    "[TR6] a local close, a reset and a malformed frame each end consume with a typed error",
    Effect.gen(function* () {
      const [client] = yield* pair
      const closed = yield* start(Effect.flip(consume(client, () => undefined)))
      yield* start(client.close)
      const error = yield* Fiber.join(closed)
      assert.strictEqual(error._tag === "ConnectionLost" && error.reason, "Closed")

      const [peer, server] = yield* rawTo
      const cut = yield* start(Effect.flip(consume(server, () => undefined)))
      yield* peer.cut
      assert.strictEqual((yield* Fiber.join(cut))._tag, "ConnectionLost")

      const [garbage, other] = yield* rawTo
      yield* garbage.write(Uint8Array.of(0, 0, 0, 1, 42, 255, 255, 255, 255))
      const taken: Array<Uint8Array> = []
      const violation = yield* Effect.flip(consume(other, (frames) => void taken.push(...frames)))
      assert.strictEqual(violation._tag, "FrameTooLarge")
      assertSameFrames(taken, [Uint8Array.of(42)])
      yield* garbage.rest
    })
  )

  test(
    "[TR5] `take` may close the connection, and gets nothing after that",
    Effect.gen(function* () {
      const [client, server] = yield* pair
      yield* client.send(pattern(1))
      let taken = 0
      const consuming = yield* start(Effect.flip(consume(server, () => (++taken, server.close))))
      yield* Effect.flip(client.receive)
      yield* Fiber.join(consuming)
      assert.strictEqual(taken, 1)
    })
  )
}

class Enough extends Data.TaggedError("Enough")<{ readonly frames: ReadonlyArray<Uint8Array> }> {}

/** Consumes until `count` frames have arrived. */
const consumeCount = (connection: Connection, count: number) => {
  const taken: Array<Uint8Array> = []
  return consume(connection, (frames) => {
    taken.push(...frames)
    return taken.length < count ? undefined : Effect.fail(new Enough({ frames: taken }))
  }).pipe(Effect.catchTag("Enough", ({ frames }) => Effect.succeed(frames)))
}

/** Runs each test with connections whose `receive` is one step of `consume`. */
export const receivingByConsume =
  (test: Test): Test =>
  (title, body, limits) =>
    test(title, Effect.updateService(body, Transport, byConsume), limits)

/** Runs each test with connections that have no `consume` of their own. */
export const withoutConsume =
  (test: Test): Test =>
  (title, body, limits) =>
    test(title, Effect.updateService(body, Transport, byReceive), limits)

const changed =
  (change: (connection: Connection) => Connection) =>
  ({ dial, listen, ...rest }: Transport["Service"]): Transport["Service"] => ({
    ...rest,
    dial: (address) => Effect.map(dial(address), change),
    listen: (address) =>
      Effect.map(listen(address), (listener) => ({
        ...listener,
        run: (handler) => listener.run((connection) => handler(change(connection)))
      }))
  })

const byConsume = changed((connection) => ({
  ...connection,
  receive: consume(connection, (frames) => Effect.fail(new Some(frames))).pipe(
    Effect.catch((end) => (end instanceof Some ? Effect.succeed(end.frames) : Effect.fail(end)))
  )
}))

const byReceive = changed(({ close, receive, remote, send }) => ({ close, receive, remote, send }))

type Frames = Parameters<Parameters<typeof consume>[1]>[0]
class Some {
  readonly frames: Frames
  constructor(frames: Frames) {
    this.frames = frames
  }
}
