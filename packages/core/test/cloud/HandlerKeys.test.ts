/**
 * The idempotency keys of a handler's writes: the request's key, scoped to its caller, and application keys.
 */
import { createHash } from "node:crypto"
import { assert, describe } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { CloudNode } from "../../src/CloudNode.ts"
import { Database } from "@distri/database/node/Database"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import { simulated } from "../../../harness/simulated.ts"
import { clientAs, cloudKey, keyOf, local, nothing } from "../../../harness/callers.ts"
import { address, Base } from "../../../harness/cloud.ts"
import { onPostgres } from "../../../harness/tags.ts"

/** Writes under the key of its request, and returns that key. */
class Note extends Service.make("Note", {
  payload: Schema.String,
  success: Schema.String,
  repeat: "keyed",
  callers: "anyone"
}) {}

/** Writes under a key derived from the order. */
class Pay extends Service.make("Pay", {
  payload: Schema.String,
  success: Schema.String,
  repeat: "keyed"
}) {}

const add = Effect.fnUntraced(function* (text: string, idempotencyKey: string | undefined) {
  const { documents } = yield* Database
  const operation = { _tag: "AddDocument", collection: "a", document: { text } } as const
  return yield* documents.execute(operation, { idempotencyKey }).pipe(
    Effect.as("Written"),
    Effect.catch(({ _tag }) => Effect.succeed(_tag))
  )
})

const handlers = Layer.mergeAll(
  Note.toLayer(
    Effect.fnUntraced(function* (text) {
      const { idempotencyKey = "" } = yield* CurrentRequest
      const written = yield* add(text, `${idempotencyKey}/1`)
      return written === "Written" ? idempotencyKey : written
    })
  ),
  Pay.toLayer((order) => add(order, `payment-${order}/1`))
)

const startWithKey = (port = 7401, others: ReadonlyArray<number> = []) =>
  Layer.build(
    CloudNode.layer(RpcGroup.make(Note, Pay), {
      listen: address(port),
      seeds: others.map(address),
      database: () => true
    }).pipe(Layer.provide(handlers), Layer.provide(MemoryTransport.layerAs(cloudKey)))
  )
const create = { _tag: "CreateCollection", collection: "a" } as const

describe("the keys of handlers", () => {
  onPostgres(simulated)(
    "[SE5] the key of a request begins with its caller, and is the same on all nodes",
    () =>
      Effect.gen(function* () {
        const ports = [7401, 7402]
        yield* Effect.all([startWithKey(7401, [7402]), startWithKey(7402, [7401])], {
          concurrency: "unbounded"
        })
        const long = "k".repeat(126)
        const hash = createHash("sha256").update(long).digest("hex")
        const longName = "w".repeat(32)
        const keys = [
          [keyOf("web"), "a", "client/web/a"],
          [keyOf("shop"), "session/a", "client/shop/session/a"],
          [keyOf(longName), long, `client/${longName}/${hash}`],
          [cloudKey, "a", "cloud/a"],
          [nothing, "a", "anonymous/a"],
          [local, "a", "a"],
          [local, long, long]
        ] as const
        yield* (yield* clientAs(cloudKey, ports)).documents.execute(create)
        for (const [proof, idempotencyKey, expected] of keys)
          for (const port of ports) {
            const { call } = yield* clientAs(proof, ports)
            const key = yield* call(Note, "", { idempotencyKey, node: address(port) })
            assert.strictEqual(key, expected)
          }
        const { documents } = yield* clientAs(cloudKey, ports)
        assert.strictEqual(yield* documents.count("a"), keys.length)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  simulated("[SE5] a caller without a key uses up no key of the program", () =>
    Effect.gen(function* () {
      yield* startWithKey()
      const web = yield* clientAs(keyOf("web"))
      const stranger = yield* clientAs(nothing)
      yield* web.documents.execute(create)
      yield* stranger.call(Note, "mine", { idempotencyKey: "payment-78" })
      assert.strictEqual(yield* web.call(Pay, "78"), "Written")
      const document = { text: "mine" }
      yield* stranger.documents.execute(
        { _tag: "AddDocument", collection: "a", document },
        { idempotencyKey: "payment-79/1" }
      )
      assert.strictEqual(yield* web.call(Pay, "79"), "Written")
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

  onPostgres(simulated)(
    "[SE5] a write under the program's own key is made once, whatever key a request has",
    () =>
      Effect.gen(function* () {
        yield* startWithKey()
        const [web, shop] = [yield* clientAs(keyOf("web")), yield* clientAs(keyOf("shop"))]
        yield* web.documents.execute(create)
        yield* shop.call(Pay, "79")
        yield* web.call(Pay, "79", { idempotencyKey: "payment-79" })
        assert.strictEqual(yield* web.documents.count("a"), 1)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

  onPostgres(simulated)(
    "[SE5] a request's key names no session, also where its node does not know that yet",
    () =>
      Effect.gen(function* () {
        yield* startWithKey()
        const [web, shop] = [yield* clientAs(keyOf("web")), yield* clientAs(keyOf("shop"))]
        yield* web.documents.execute(create)
        for (const session of ["a", "b", "c", "d", "e"]) {
          const opening = web.sendData(new Uint8Array(), "OpenSession", { idempotencyKey: session })
          const noting = shop.call(Note, "shop", { idempotencyKey: `session/${session}` })
          yield* Effect.all([opening, noting], { concurrency: "unbounded" })
          const document = { text: "web" }
          yield* web.documents.execute(
            { _tag: "AddDocument", collection: "a", document },
            { idempotencyKey: `session/${session}/1` }
          )
        }
        assert.strictEqual(yield* web.documents.count("a", { text: "web" }), 5)
        assert.strictEqual(yield* web.documents.count("a", { text: "shop" }), 5)
      }).pipe(Effect.scoped, Effect.provide(Base))
  )
})
