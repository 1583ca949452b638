import { assert, it } from "@effect/vitest"
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import { Load } from "@distri/rpc/base/Load"
import { Disk } from "@distri/log/storage/Disk"
import * as Service from "@distri/rpc/service/Service"
import { Transport } from "@distri/rpc/transport/Transport"
import * as Aead from "effect/crypto/Aead"
import * as Digest from "effect/crypto/Digest"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as os from "node:os"
import { DistriNode, KeyFile } from "../src/index.ts"
import { Environment } from "../src/machine.ts"

it.effect("provides all platform services that a node needs", () =>
  Effect.gen(function* () {
    yield* Effect.all([Transport, Disk, Load, Aead.Aead, Digest.Digest, SecureRandom.SecureRandom])
  }).pipe(Effect.provide(DistriNode.layer))
)

it.effect("measures the processors, the heap and the event loop", () =>
  Effect.gen(function* () {
    const load = yield* Load
    assert.strictEqual(load.cores, os.availableParallelism())
    const { eventLoopP99Ms, heapRatio } = yield* load.sample
    assert.isAtLeast(eventLoopP99Ms, 0)
    assert.isTrue(heapRatio > 0 && heapRatio < 1)
  }).pipe(Effect.provide(DistriNode.layer))
)

it.effect("shows the delay of an event loop that is kept busy", () =>
  Effect.gen(function* () {
    const load = yield* Load
    for (let nth = 0; nth < 5; nth++) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60)
      yield* Effect.promise(() => new Promise((resolve) => setTimeout(resolve, 1)))
    }
    const { eventLoopP99Ms } = yield* load.sample
    assert.isAbove(eventLoopP99Ms, 30)
    assert.isAtMost(eventLoopP99Ms, 40, "harness/capLoopDelay.js has no effect")
  }).pipe(Effect.provide(DistriNode.layer))
)

const withEnvironment = (environment: Readonly<Record<string, string>>) =>
  Layer.provide(DistriNode.layer, Layer.succeed(Environment, environment))
const secret = Buffer.alloc(32, 1).toString("base64")

it.effect("[SE8] only with a key may the network reach other machines", () =>
  Effect.gen(function* () {
    const isProven = Effect.map(Transport, (transport) => transport.isProven === true)
    assert.isFalse(yield* Effect.provide(isProven, withEnvironment({})))
    assert.isTrue(yield* Effect.provide(isProven, withEnvironment({ DISTRI_KEY: secret })))
    assert.isTrue(yield* Effect.provide(isProven, DistriNode.layerKey(secret)))
  })
)

it.effect(
  "[SE7] a damaged key ends the program with a message, and in code it is a typed error",
  () =>
    Effect.gen(function* () {
      const damaged = secret.slice(1)
      for (const given of ["", damaged]) {
        const layer = withEnvironment({ DISTRI_KEY: given })
        const exit = yield* Effect.exit(Effect.provide(Transport, layer))
        const text = Exit.isFailure(exit) ? Cause.pretty(exit.cause) : ""
        assert.match(text, /^[^\n]*DISTRI_KEY has no key: [^\n]*openssl rand -base64 32[^\n]*$/)
        assert.notInclude(text, damaged)
      }
      const error = yield* Effect.flip(Effect.provide(Transport, DistriNode.layerKey(damaged)))
      assert.strictEqual(error._tag, "KeyFileDamaged")
    })
)

class Shout extends Service.make("Shout", {
  payload: Schema.String,
  success: Schema.String,
  repeat: "pure"
}) {}

it.live("a client with a key of its own calls a node that has the cloud key", () =>
  Effect.gen(function* () {
    const cloud = yield* KeyFile.read(secret, "the test")
    const key = cloud._tag === "Cloud" ? yield* KeyFile.makeClient("web", cloud) : ""
    const node = CloudNode.layer(RpcGroup.make(Shout), { listen: "127.0.0.1:0" }).pipe(
      Layer.provide(Shout.toLayer((text) => Effect.succeed(text.toUpperCase()))),
      Layer.provide(DistriNode.layerKey(secret))
    )
    const { address } = Context.get(yield* Layer.build(node), CloudNode)
    const client = Layer.provide(Client.layer({ seeds: [address] }), DistriNode.layerKey(key))
    const answer = Effect.flatMap(Client, ({ call }) => call(Shout, "hello"))
    assert.strictEqual(yield* Effect.provide(answer, client), "HELLO")
  })
)

it("runMain rejects an argument that is not an effect", () => {
  assert.throws(() => DistriNode.runMain(Layer.empty as never), /Effect.provide\(program, Node\)/)
})
