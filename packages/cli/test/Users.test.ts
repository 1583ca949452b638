import { CloudNode, Collection, db, Mutation, Query, Service, User } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Latch, Layer, Logger, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { commands } from "./inProcess.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, role: Schema.String })) {}
class Marks extends Collection.make("marks", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}
class Mark extends Mutation.make("Mark", { success: Schema.String, user: Me }) {}
class Unmarked extends Query.make("Unmarked", {
  payload: Schema.String,
  success: Schema.String,
  error: Schema.String,
  user: Me
}) {}
class Tenant extends Service.make("Tenant", { success: Schema.String }) {}

const start = Effect.gen(function* () {
  /** Opens when `Unmarked` has read the database for the first time. */
  const hasRun = Latch.makeUnsafe(false)
  const handlers = [
    Mark.toLayer(() => Me.use(({ id }) => db(Marks).add({ _id: id }))),
    Unmarked.toLayer(function* (greeting) {
      if ((yield* db(Marks).count()) > 0) return yield* Effect.fail("marked")
      yield* hasRun.open
      return `${greeting} ${(yield* Me).role}`
    }),
    RpcGroup.make(Tenant).toLayer({
      Tenant: (_, { headers }) => Effect.succeed(headers["x-tenant"] ?? "")
    })
  ] as const
  const node = CloudNode.layer(RpcGroup.make(Mark, Unmarked, Tenant), {
    listen: "127.0.0.1:0",
    leaveOnStop: false,
    drainTimeout: 0
  }).pipe(Layer.provide([...handlers, DistriNode.layer, Logger.layer([])]))
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  return { ...commands(`--address ${address}`), hasRun: hasRun.await }
})

const asAda = `--user {"id":"ada","role":"admin"}`

it.live("[CM2] lists kinds, and calls with a user or headers", () =>
  Effect.gen(function* () {
    const { error, text } = yield* start
    assert.match(
      yield* text("services"),
      /Mark +mutation, with user[^]*Tenant +service +once[^]*query, with/
    )
    assert.equal(yield* text(`call Mark ${asAda}`), '"ada"')
    assert.equal(yield* text("call Tenant --header X-Tenant:a:b --header other:c"), '"a:b"')
    assert.include(yield* error("call Mark"), "needs a user; add one, as in --user")
    assert.include(yield* error('call Mark --user {"id":"bob"}'), "does not fit the schema")
    assert.include(yield* error("call Mark --user ada"), "a JSON object with an id")
    assert.include(yield* error("call Tenant --header tenant"), "is not a header")
  })
)

it.live("[CM2] follows a query until it fails", () =>
  Effect.gen(function* () {
    const { error, fail, hasRun, text } = yield* start
    assert.include(yield* error('call Unmarked "hi" --live'), "needs a user")
    assert.include(yield* error(`call Mark --live ${asAda}`), "no node has a query Mark")
    assert.include(yield* error("call Unmarked hi --live"), "is JSON")
    assert.include(yield* error("call Unmarked --live --node a"), "leave out the other flags")
    const [{ stderr, stdout }] = yield* Effect.all(
      [
        fail(`call Unmarked "hi" --live ${asAda}`),
        Effect.andThen(hasRun, text(`call Mark ${asAda}`))
      ],
      { concurrency: 2 }
    )
    assert.equal(stdout, '"hi admin"')
    assert.include(stderr, 'Unmarked failed: "marked"')
  })
)
