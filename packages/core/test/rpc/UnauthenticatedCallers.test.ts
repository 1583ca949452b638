/** Tests the limits on memory and connections for callers that are not authenticated. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Socket from "effect/socket/Socket"
import { ConnectionQuota } from "@distri/rpc/server/ServerConnection"
import { MemoryNetwork } from "@distri/rpc/transport/MemoryTransport"
import { Decoder } from "@distri/rpc/transport/pure/Framing"
import { ConnectionsMax } from "@distri/rpc/transport/TransportLimits"
import { cloudKey, connect, keyOf, local, nothing, other } from "../../../harness/callers.ts"
import { address, Base, startNode } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"

const frame = (length: number) => Uint8Array.from([0, 0, 0, length, ...Array(length).fill(1)])

describe("unauthenticated callers", () => {
  simulated("[SE9] a first frame over 4 KiB ends the connection before a byte of it is held", () =>
    Effect.gen(function* () {
      yield* startNode(7401)
      const network = yield* MemoryNetwork
      for (const length of [4097, 1024 * 1024]) {
        const { socket } = yield* network.connect(address(7401))
        const pull = yield* Socket.readerBytes(socket)
        const writeScope = yield* Scope.make()
        const { write } = yield* Scope.provide(socket.writer, writeScope)
        yield* write(new Uint8Array([0, length >>> 16, length >>> 8, length]))
        // The node closes the connection without a reply, and without waiting for the rest of the frame.
        const error = yield* Effect.flip(Effect.forever(pull))
        assert.strictEqual(error.reason._tag, "SocketCloseError")
        yield* Scope.close(writeScope, Exit.void)
      }
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  it("[SE9] the size limit for the hello applies to one frame only", () => {
    const decoder = new Decoder(100)
    decoder.limitNext(10)
    assert.strictEqual(decoder.push(frame(11)).invalidLength, 11)
    const next = new Decoder(100)
    next.limitNext(10)
    assert.lengthOf(next.push(Uint8Array.from([...frame(10), ...frame(100)])).frames, 2)
    assert.strictEqual(next.push(frame(101)).invalidLength, 101)
  })

  it("[CL10] with a cloud key, allows 256 anonymous clients and reserves 64 slots for nodes", () => {
    const room = new ConnectionQuota(4096)
    const shop = keyOf("shop")
    const enter = (proof: typeof shop, times: number) =>
      Array.from({ length: times }, () => room.acquire(proof)).filter((why) => why === undefined)
        .length
    assert.strictEqual(enter(nothing, 300), 256)
    assert.strictEqual(enter(shop, 5000), 4096 - 64 - 256)
    assert.strictEqual(enter(cloudKey, 100), 100)
    assert.strictEqual(enter(local, 100), 100)
    room.release(nothing)
    assert.strictEqual(enter(shop, 2), 1)
    room.release(shop)
    assert.strictEqual(enter(nothing, 2), 1)
  })

  it("[CL10] reserves at most half of a small limit for nodes", () => {
    const room = new ConnectionQuota(50)
    const reasons = Array.from({ length: 50 }, () => room.acquire(keyOf("shop")))
    assert.strictEqual(reasons.filter((why) => why === undefined).length, 25)
  })

  simulated("[CL10] [SE6] rejects an excess client with a reason, and still accepts nodes", () =>
    Effect.gen(function* () {
      yield* startNode(7401).pipe(Effect.provide(Layer.succeed(ConnectionsMax, 4)))
      const shop = { proof: keyOf("shop") }
      const scope = yield* Scope.make()
      yield* Scope.provide(connect(shop), scope)
      yield* connect(shop)
      const error = yield* Effect.flip(connect(shop))
      assert.deepInclude(error, { _tag: "HelloRefused", passes: true })
      yield* connect({ proof: cloudKey, node: other })
      yield* Scope.close(scope, Exit.void)
      yield* Effect.retry(connect(shop), { while: ({ _tag }) => _tag === "HelloRefused" })
    }).pipe(Effect.scoped, Effect.provide(Base))
  )
})
