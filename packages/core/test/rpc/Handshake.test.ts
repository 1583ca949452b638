import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import { TestClock } from "effect/testing"
import { release } from "@distri/rpc/wire/release"
import { protocol } from "@distri/rpc/wire/Handshake"
import { type Connection, Transport } from "@distri/rpc/transport/Transport"
import { address, Base, Echo, startClient, startNode } from "../../../harness/cloud.ts"
import { passing } from "../passing.ts"
import { simulated } from "../../../harness/simulated.ts"

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes)
const bytes = (value: string) => new TextEncoder().encode(value)
/** Collects the frames that the other side sends until the connection closes. */
const readAll = Effect.fnUntraced(function* (connection: {
  readonly receive: Effect.Effect<ReadonlyArray<Uint8Array>, unknown>
}) {
  const frames: Array<string> = []
  yield* Effect.ignore(
    Effect.forever(Effect.map(connection.receive, (batch) => frames.push(...batch.map(text))))
  )
  return frames
})

const helloOf = (fields: object) =>
  bytes(JSON.stringify({ distri: 1, protocol: { min: 1, max: 2 }, ...fields }))

const listenAs = Effect.fnUntraced(function* (port: number, fields: object) {
  const listener = yield* (yield* Transport).listen(address(port))
  yield* Effect.forkScoped(
    listener.run((connection) =>
      Effect.andThen(connection.send(helloOf(fields)), readAll(connection))
    )
  )
})

describe("Handshake", () => {
  it.effect("closes a connection that sends no hello within 5 seconds", () =>
    Effect.gen(function* () {
      yield* passing(startNode(7401))
      const connection = yield* Effect.flatMap(Transport, ({ dial }) => dial(address(7401)))
      const ended = yield* Effect.forkChild(readAll(connection))
      yield* TestClock.adjust("4 seconds")
      assert.isUndefined(ended.pollUnsafe())
      yield* TestClock.adjust("2 seconds")
      const frames = yield* Fiber.join(ended)
      assert.strictEqual(frames.length, 1)
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL20] a client of a node of another release gets both versions, at once", () =>
    Effect.gen(function* () {
      yield* listenAs(7401, { protocol: { min: 8, max: 9 }, release: "9.0.0", node: "n" })
      const client = yield* startClient([7401])
      const error = yield* Effect.flip(client.call(Echo, bytes("x")))
      assert.deepInclude(error, {
        _tag: "VersionMismatch",
        what: "protocol",
        ours: `2 (release ${release})`,
        theirs: "8 to 9 (release 9.0.0)"
      })
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated(
    "[CL28] a node refuses a caller that is older than 0.6.0, and says how to upgrade",
    () =>
      Effect.gen(function* () {
        yield* startNode(7401)
        const answerTo = Effect.fnUntraced(function* (fields: object) {
          const connection = yield* (yield* Transport).dial(address(7401))
          yield* connection.send(helloOf(fields))
          return JSON.parse(text((yield* connection.receive)[0]))
        })
        const { why } = yield* answerTo({ release: "0.5.0" })
        assert.match(why.reason, /runs 0\.5\.0; upgrade it to 0\.6\.0 first/)
        assert.property(yield* answerTo({ release: "0.0.0", protocol: { min: 1, max: 1 } }), "why")
        const foreign = yield* answerTo({ release: "0.5.0", node: "b", cluster: "other" })
        assert.deepEqual([foreign.refused.what, foreign.why], ["cloud", undefined])
        for (const accepted of ["0.6.0", "0.10.0", "1.0.0"])
          assert.deepInclude(yield* answerTo({ release: accepted }), { protocol, release })
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL28] an old node stops before it is ready, and the cloud logs its name", () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const logger = Logger.make(({ message }) => lines.push(String(message)))
      yield* Effect.provide(startNode(7400), Logger.layer([logger]))
      // Behind this proxy, today's node stands in for one of 0.5.0, which treats a conflict of names alike.
      const { dial, listen } = yield* Transport
      const proxy = Effect.fnUntraced(function* (caller: Connection) {
        const node = yield* dial(address(7400))
        const hello = JSON.parse(text((yield* caller.receive)[0]))
        yield* node.send(helloOf({ ...hello, release: "0.5.0" }))
        for (;;) for (const frame of yield* node.receive) yield* caller.send(frame)
      }, Effect.scoped)
      yield* Effect.forkScoped((yield* listen(address(7401))).run(proxy))
      const error = yield* Effect.flip(Effect.sandbox(startNode(7402, [7401])))
      assert.include(String(error), "upgrade-this-node-to-0.6.0-first")
      const refusals = lines.filter((line) => line.startsWith("refused the node 127.0.0.1:7402"))
      assert.lengthOf(refusals, 1)
      assert.include(refusals[0], "runs 0.5.0; upgrade it to 0.6.0 first")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[CL28] neither a client nor a starting node accepts a node of 0.5.0", () =>
    Effect.gen(function* () {
      yield* listenAs(7401, { release: "0.5.0", node: "old" })
      const advice = /other side has 0\.5\.0; upgrade the older side one release at a time/
      const client = yield* startClient([7401])
      assert.match((yield* Effect.flip(client.call(Echo, bytes("x")))).message, advice)
      assert.match(String(yield* Effect.flip(Effect.sandbox(startNode(7402, [7401])))), advice)
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("clouds of different names do not mix", () =>
    Effect.gen(function* () {
      yield* startNode(7401, [], { cluster: "theirs" })
      const client = yield* startClient([7401], 2, "ours")
      const error = yield* Effect.flip(client.call(Echo, bytes("x")))
      assert.deepInclude(error, {
        _tag: "VersionMismatch",
        what: "cloud",
        ours: "ours",
        theirs: "theirs"
      })
    }).pipe(Effect.scoped, Effect.provide(Base))
  )
})
