/** What a node says about the slips that no compiler has seen. */
import { ClusterDistri, Queue, transact } from "@distri/cluster"
import {
  asSystem,
  Client,
  CloudNode,
  Collection,
  db,
  Mutation,
  Query,
  Service,
  Topic
} from "@distri/core"
import { callSitesOf, placeOf } from "@distri/rpc/base/callSites"
import * as DroppedWrites from "@distri/functions/DroppedWrites"
import { DistriNode } from "@distri/node"
import { TestCloud } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Layer, Logger, Option, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { readFileSync } from "node:fs"
import { Base, startClient } from "../../harness/cloud.ts"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"

const Notes = Collection.make("notes", { document: Schema.Struct({ _id: Schema.String }) })
class Added extends Topic.make("Added", Schema.String) {}
class Mails extends Queue.make("mails", Schema.String) {}
class Wrong extends Mutation.make("Wrong") {}
class Right extends Mutation.make("Right") {}
const Ship = Workflow.make("Ship", { payload: {}, idempotencyKey: () => "one" })

const mail = (to: string) => Mails.offer(to)

const wrong = Wrong.toLayer(function* () {
  db(Notes).add({}) // the handler of Wrong calls db(notes).add
  Added.publish("a") // the handler of Wrong calls Added.publish
  mail("a") // the handler of Wrong calls mails.offer
  ClusterDistri.start(Ship, {}) // the handler of Wrong calls ClusterDistri.start
  asSystem(db(Notes).delete("a")) // the handler of Wrong calls db(notes).delete
  asSystem(() => db(Notes).add({})) // the handler of Wrong calls asSystem
  const ids = ["a", "b"]
  ids.forEach((id) => db(Notes).delete(id)) // the handler of Wrong calls db(notes).delete
  ids.map((id) => Added.publish(id)) // the handler of Wrong calls Added.publish
  yield* db(Notes).add({ _id: "wrong" })
})

const workers = Layer.mergeAll(
  Added.consume("count", function* () {
    db(Notes).add({}) // the consumer count calls db(notes).add
    yield* Effect.void
  }),
  Mails.consume(function* () {
    transact(() => Effect.void) // the handler of the queue mails calls transact
    yield* transact("note", function* () {
      db(Notes).add({}) // the block "note" calls db(notes).add
      yield* Effect.void
    }).pipe(Effect.catchCause(Effect.logError))
  })
)

const right = Right.toLayer(function* () {
  yield* Effect.all([Added.publish("b"), mail("b")])
  const invalid = Effect.fail("invalid")
  yield* Effect.ignore(Effect.andThen(invalid, db(Notes).add({})))
  yield* Effect.when(db(Notes).add({}), Effect.succeed(false))
  yield* Added.publish("a").pipe(Effect.when(Effect.succeed(false)))
  yield* Effect.ignore(Effect.all([invalid, ...["a"].map((id) => mail(id))]))
  yield* Effect.forEach(["a"], () => db(Notes).add({}))
  const [create, remove] = [db(Notes).add({}), db(Notes).delete("a")]
  yield* Option.match(Option.none(), { onNone: () => create, onSome: () => remove })
})

const source = readFileSync(import.meta.filename, "utf8").split("\n")
const placeOfLine = (at: number) => `${import.meta.filename}:${at + 1}`

const makeLog = () => {
  const lines: Array<string> = []
  const logger = Logger.make(({ cause, message }) => {
    lines.push(`${String(message)} ${Cause.pretty(cause)}`.trim())
  })
  const about = (text: string) => lines.filter((line) => line.includes(text))
  return { about, layer: Logger.layer([logger]) }
}

const listen = "127.0.0.1:7401"

long(simulated)(
  "[FN48] a handler fails for each write that lacks its yield*, and for no other",
  () =>
    Effect.gen(function* () {
      const log = makeLog()
      yield* workers.pipe(
        Layer.provideMerge(ClusterDistri.layer()),
        Layer.provideMerge(CloudNode.layer(RpcGroup.make(Wrong, Right), { listen })),
        Layer.provide([wrong, right]),
        Layer.provide(DroppedWrites.layer((path) => readFileSync(path, "utf8"))),
        Layer.provide(log.layer),
        Layer.build
      )
      const client = yield* startClient([7401])
      yield* client.call(Right, undefined)
      for (const _ of [1, 2])
        assert.strictEqual(
          (yield* Effect.flip(client.call(Wrong, undefined)))._tag,
          "ServiceFailed"
        )
      assert.strictEqual(yield* client.documents.count("notes", { _id: "wrong" }), 0)
      yield* Effect.sleep("2 seconds")
      const expected = source.flatMap((line, at) => {
        const slip = /\) \/\/ (the .*)/.exec(line)?.[1]
        return slip ? `${slip} without yield* at ${placeOfLine(at)}` : []
      })
      const text = log.about("without yield*").join("\n")
      const reported = text.match(/the (handler|consumer|block) [^:\n]* without yield\* at \S+\d/g)
      assert.sameMembers([...new Set(reported)], expected)
      assert.include(text, "write a for loop")
    }).pipe(Effect.scoped, Effect.provide(Base))
)

const afterAwait = async () => {
  await Promise.resolve()
  await db(Notes).add({})
}

it.live("[FN48] an awaited write is logged in production too", () =>
  Effect.gen(function* () {
    const log = makeLog()
    yield* Effect.andThen(
      Effect.promise(afterAwait),
      Effect.repeat(Effect.yieldNow, { times: 3 })
    ).pipe(Effect.provide(Layer.provide(DistriNode.layer, log.layer)))
    assert.lengthOf(log.about("the program calls db(notes).add without yield*"), 1)
  })
)

it.live("[FN48] TestCloud fails such a call too", () =>
  Effect.gen(function* () {
    const log = makeLog()
    const handler = Wrong.toLayer(() => Effect.sync(() => void db(Notes).add({})))
    yield* Client.use((client) => Effect.flip(client.call(Wrong, undefined))).pipe(
      Effect.provide(Layer.provide(TestCloud.layer([Wrong], handler), log.layer))
    )
    yield* Effect.yieldNow
    assert.lengthOf(log.about("the handler of Wrong calls db(notes).add without yield*"), 1)
  })
)

it.live("[FN48] a plain service fails too, unless it runs each write", () =>
  Effect.gen(function* () {
    class Send extends Service.make("Send", { payload: Schema.Boolean }) {}
    const handler = Send.toLayer(
      Effect.fnUntraced(function* (isRight) {
        if (!isRight) mail("a")
        const offers = [mail("b"), mail("c")]
        yield* Effect.when(Effect.all(offers), Effect.succeed(false))
      })
    )
    const outcomes = yield* Client.use(({ call }) =>
      Effect.forEach([true, false], (isRight) => Effect.isSuccess(call(Send, isRight)))
    ).pipe(Effect.provide(Layer.provide(TestCloud.layer([Send], handler), makeLog().layer)))
    assert.deepEqual(outcomes, [true, false])
  })
)

it.live("[FN48] a write that is dropped or kept only in a late call is judged in that call", () =>
  Effect.gen(function* () {
    class Save extends Mutation.make("Save", { payload: Schema.String, success: Schema.Int }) {}
    class Keep extends Mutation.make("Keep", { payload: Schema.String, success: Schema.Int }) {}
    const runs: Array<string> = []
    const handlers = Layer.merge(
      Save.toLayer(function* (_id) {
        if (_id === "dropped") db(Notes).delete("a")
        yield* db(Notes).add({ _id })
        return yield* db(Notes).count({})
      }),
      Keep.toLayer(function* (_id) {
        runs.push(_id)
        yield* db(Notes).add({ _id })
        yield* Effect.when(db(Notes).delete("a"), Effect.succeed(_id === "run"))
        return yield* db(Notes).count({})
      })
    )
    yield* Client.use(({ call }) =>
      Effect.gen(function* () {
        assert.strictEqual(yield* call(Save, "a"), 1)
        assert.strictEqual((yield* Effect.flip(call(Save, "dropped")))._tag, "ServiceFailed")
        assert.strictEqual(yield* call(Keep, "run"), 1)
        assert.strictEqual(yield* call(Keep, "kept"), 2)
        assert.strictEqual(yield* call(Keep, "kept again"), 3)
      })
    ).pipe(Effect.provide(Layer.provide(TestCloud.layer([Save, Keep], handlers), makeLog().layer)))
    assert.deepStrictEqual(runs, ["run", "kept", "kept", "kept again"])
  })
)

it("[FN48] a place has no query, and no escape", () => {
  const stack = "Error\n    at save (file:///my%20shop/a.ts?v=3:12:5)\n    at /shop (old)/b.ts:1:2"
  assert.deepStrictEqual(callSitesOf({ stack } as Error).map(placeOf), [
    "/my shop/a.ts:12",
    "/shop (old)/b.ts:1"
  ])
})

const lacking = () => Effect.succeed({} as never)

simulated("[FN47] the log names the field that a result lacks, and the line of its handler", () =>
  Effect.gen(function* () {
    const options = { success: Schema.Struct({ title: Schema.String }) }
    class Get extends Query.make("Get", options) {}
    class Add extends Mutation.make("Add", options) {}
    class Plain extends Service.make("Plain", options) {}
    const log = makeLog()
    yield* CloudNode.layer(RpcGroup.make(Get, Add, Plain), { listen }).pipe(
      Layer.provide(Get.toLayer(lacking)),
      Layer.provide(Add.toLayer(lacking)),
      Layer.provide(Plain.toLayer(lacking)),
      Layer.provide(log.layer),
      Layer.build
    )
    const client = yield* startClient([7401])
    yield* Effect.exit(Stream.runHead(client.live!(Get, undefined)))
    for (const service of [Get, Add, Plain]) {
      yield* Effect.flip(client.call(service, undefined))
      const place = placeOfLine(
        source.findIndex((line) => line.includes(`${service._tag}.toLayer`))
      )
      const errors = log.about(`${service._tag} failed`)
      assert.lengthOf(errors, service === Get ? 2 : 1)
      for (const error of errors) {
        assert.include(error, "title")
        assert.include(error, place)
        assert.isAtMost(error.split("\n").length, 3, error)
      }
    }
  }).pipe(Effect.scoped, Effect.provide(Base))
)
