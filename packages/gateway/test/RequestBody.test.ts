import { Client, CloudNode, Load, Service } from "@distri/core"
import { assert } from "@effect/vitest"
import { Context, Effect, Fiber, Latch, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { text } from "node:stream/consumers"
import { json, mutate, utf8 } from "../../harness/badInput.ts"
import { long } from "../../harness/tags.ts"
import { Random } from "../../simulation/src/random/Random.ts"
import { byToken, eventually, start, startGateway, test } from "./support.ts"

class Keep extends Service.make("Keep", { payload: Schema.Array(Schema.Unknown) }) {}

/** With this heap, the budget is 1 MiB. An empty object takes about 80 bytes of it. */
const memory = { heapBytes: 6 * 2 ** 20, spare: () => ({ bytes: Infinity }), collect: () => {} }
const rows = (count: number) => Array.from({ length: count }, () => ({}))

test("[LI31] HTTP and the WebSocket share a budget for decoded bodies, which follows the heap", function* () {
  const state = { started: 0, gate: Latch.makeUnsafe(false) }
  const Node = Layer.provide(
    CloudNode.layer(RpcGroup.make(Keep), { listen: "127.0.0.1:0" }),
    Keep.toLayer(() => Effect.suspend(() => (state.started++, state.gate.await)))
  )
  const seeds = [Context.get(yield* Layer.build(Node), CloudNode).address]
  const client = Context.get(yield* Layer.build(Client.layer({ seeds })), Client)
  const { connect, refuses, send } = yield* startGateway(client, { services: [Keep] }).pipe(
    Effect.provideService(Load, { ...(yield* Load), memory })
  )
  const page = yield* connect()
  yield* refuses(400, "more than 1 MiB of memory", "POST /call/Keep", rows(20_000))
  assert.include(String(yield* Effect.flip(page.call(Keep, rows(20_000)))), "1 MiB of memory")
  const held = yield* Effect.forkChild(page.call(Keep, rows(8000)))
  yield* eventually(() => state.started === 1)
  yield* refuses(503, "no memory left", "POST /call/Keep", rows(8000))
  yield* state.gate.open
  yield* Fiber.join(held)
  for (const _ of [1, 2])
    assert.strictEqual((yield* send("POST /call/Keep", rows(8000))).status, 204)
})

test("[LI31] the JSON fields of a form count together", function* () {
  const list = Schema.Array(Schema.Struct({}))
  const Import = Service.make("Import", {
    payload: Schema.Struct({ a: list, b: list, file: Service.file() })
  })
  const { url } = yield* startGateway((yield* start()).client, { services: [Import] }).pipe(
    Effect.provideService(Load, { ...(yield* Load), memory })
  )
  const body = new FormData()
  for (const name of ["a", "b"]) body.append(name, JSON.stringify(rows(8000)))
  body.append("file", new File(["x"], "x"))
  const reply = yield* Effect.promise(() => fetch(`${url}/call/Import`, { method: "POST", body }))
  assert.include(yield* Effect.promise(() => reply.text()), "more than 1 MiB of memory")
})

long(test)(
  "[LI33] a client that writes its whole body before it reads gets the refusal",
  function* () {
    const { raw } = yield* start(byToken)
    const body = Buffer.alloc(20_000_000)
    const chunked = [
      `Transfer-Encoding: chunked\r\n\r\n${body.length.toString(16)}\r\n`,
      "\r\n0\r\n\r\n"
    ]
    const sized = [`Content-Length: ${body.length}\r\n\r\n`, ""]
    for (const [status, user, [before, after]] of [
      [413, "ada", sized],
      [413, "ada", chunked],
      [401, "", sized]
    ] as const) {
      const socket = yield* raw(
        `POST /call/Echo HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nCookie: user=${user}\r\n${before}`
      )
      const error = yield* Effect.callback<unknown>((resume) => {
        socket.write(Buffer.concat([body, utf8(after!)]), (error) => resume(Effect.succeed(error)))
      })
      assert.notExists(error)
      assert.include(yield* Effect.promise(() => text(socket)), `HTTP/1.1 ${status}`)
    }
  }
)

long(test)("[LI32] changed query parameters and bodies get an answer or a refusal", function* () {
  const { send } = yield* start()
  const random = new Random(Number(process.env["SEED"] ?? 1), "gateway")
  const changed = (valid: string) =>
    random.chance(0.3)
      ? json(random, 1000)
      : new TextDecoder().decode(mutate(random, utf8(valid), 30))
  const parameters = Object.entries({
    filter: '{"due":{"$gt":"2030-01-01"},"stars":{"$in":[1,2]}}',
    sort: "-due,text",
    limit: "10",
    skip: "1",
    cursor: "AAAAAnt9",
    consistency: "bounded"
  })
  for (let run = 0; run < 100; run++) {
    const [name, valid] = random.pick(parameters)
    const [line, body] = random.pick([
      [`GET /collections/notes?${name}=${encodeURIComponent(changed(valid))}`, undefined],
      ["PATCH /collections/notes/a", changed('{"set":{"icon":"AA=="},"inc":{"stars":1}}')]
    ] as const)
    assert.isBelow((yield* send(line, body)).status!, 500, `${line} ${body}`)
  }
})
