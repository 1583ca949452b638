import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { Base, NodeServices, startClient } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"
import { Service, User } from "../../src/index.ts"
import * as ThreadPool from "@distri/rpc/threads/ThreadPool"

/** Each encoding drops a folder. */
const Path = Schema.String.pipe(
  Schema.decode(
    SchemaTransformation.transform({
      decode: (path) => path,
      encode: (path) => path.replace(/^\w+\//, "")
    })
  )
)
class Me extends User.make("Me", Schema.Struct({ id: Path })) {}
class Meddle extends RpcMiddleware.Service<Meddle>()("Meddle") {}

const Show = Service.make("Show", {
  payload: Schema.Struct({ path: Path }),
  success: Schema.String,
  user: Me
})
const handlers = Show.toLayer(({ path }) => Me.useSync(({ id }) => `${path} for ${id}`))

const meddle = Layer.succeed(Meddle, (handler, { payload }) => {
  const given = payload as { path: string }
  if (given.path === "modify") given.path = "modified"
  if (given.path === "bob") return Effect.provideService(handler, Me, { id: "bob" })
  return given.path === "lossy" ? Effect.provideService(handler, Me, { id: "x/bob" }) : handler
})

const start = Effect.fnUntraced(function* (served: Service.Any) {
  const lines: Array<string> = []
  const program = { services: [Show], handlers }
  const options = { threads: 1, threadsMin: 1, idleTimeout: 60_000 }
  const built = yield* ThreadPool.layer(program, ThreadPool.spawnInProcess(program), options).pipe(
    Layer.merge(meddle),
    Layer.provideMerge(Logger.layer([Logger.map(Logger.formatLogFmt, (line) => lines.push(line))])),
    Layer.build
  )
  yield* (yield* makeNetwork)
    .start(1, [], { leaveOnStop: false })
    .pipe(
      Effect.provideService(NodeServices, RpcGroup.make(served) as never),
      Effect.provide(built)
    )
  const client = yield* startClient([1])
  const show = (path: string) => Me.as({ id: "x/y/ada" })(client.call(Show, { path }))
  const logOfFailed = (path: string) => Effect.map(Effect.flip(show(path)), () => lines.join())
  return { show, logOfFailed }
})

simulated("[TH14] a thread gets the payload and the user as the caller has encoded them", () =>
  Effect.gen(function* () {
    const { show } = yield* start(Show)
    assert.equal(yield* show("a/b/c"), "b/c for y/ada")
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("[TH14] a change by a middleware reaches the thread, or fails the call", () =>
  Effect.gen(function* () {
    const { logOfFailed, show } = yield* start(Show.middleware(Meddle))
    assert.equal(yield* show("a/b/c"), "b/c for y/ada")
    assert.equal(yield* show("bob"), "bob for bob")
    assert.include(yield* logOfFailed("lossy"), "the schema of User/Me would change the user")
    assert.include(yield* logOfFailed("modify"), "do not modify the payload in middleware")
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("[TH14] a call fails if the node has another payload schema than the thread", () =>
  Effect.gen(function* () {
    const { logOfFailed } = yield* start(Show.setPayload({ path: Schema.String }))
    assert.include(yield* logOfFailed("a"), "give the node and Threads.layer the same definition")
  }).pipe(Effect.scoped, Effect.provide(Base))
)
