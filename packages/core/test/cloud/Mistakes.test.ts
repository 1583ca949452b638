/** The error messages for API misuse that TypeScript would have caught. */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Collection from "@distri/database/collection/Collection"
import * as Service from "@distri/rpc/service/Service"
import { FrameTooLarge } from "@distri/rpc/transport/Transport"
import { Client } from "../../src/Client.ts"
import { CloudNode } from "../../src/CloudNode.ts"
import type { CloudNodeOptions } from "../../src/cloud/options/CloudNodeOptions.ts"
import { simulated } from "../../../harness/simulated.ts"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"

const text = { payload: Schema.String, success: Schema.String }
class Shout extends Service.make("Shout", text) {}

const handlers: ReadonlyArray<readonly [what: string, handler: unknown, cure: string]> = [
  ["is async", async (word: string) => word, "Effect.promise(() => ...)"],
  ["returns no effect", (word: string) => word, "Effect.succeed(...)"],
  ["returns nothing", () => {}, "is there a return?"],
  [
    "is a generator",
    function* () {
      yield* Effect.void
    },
    "Effect.fn(...)"
  ],
  ["succeeds with nothing", () => Effect.void, "ended with undefined, which its `success` schema"],
  ["succeeds with another type", () => Effect.succeed(42), "`success` schema does not allow"],
  ["fails with another type", () => Effect.fail(42), "`error` schema does not allow"],
  [
    "leaves an error",
    () => Effect.fail(new Error("no stock")),
    'catch or declare "Error: no stock"'
  ]
]
for (const [what, handler, cure] of handlers) {
  simulated(`a handler that ${what} fails its own call, and the log says what to do`, () =>
    Effect.gen(function* () {
      const said: Array<string> = []
      const logger = Logger.make(
        ({ cause, message }) => void said.push(`${String(message)} ${Cause.pretty(cause)}`)
      )
      const Node = CloudNode.layer(RpcGroup.make(Shout), { listen: "127.0.0.1:7401" }).pipe(
        Layer.provide(Shout.toLayer(handler as () => Effect.Effect<string>))
      )
      yield* Effect.provide(Layer.build(Node), Logger.layer([logger]))
      const client = yield* startClient([7401])
      for (const _ of [1, 2])
        assert.strictEqual((yield* Effect.flip(client.call(Shout, "x")))._tag, "ServiceFailed")
      assert.include(said.join("\n"), cure)
    }).pipe(Effect.scoped, Effect.provide(Base))
  )
}

/** Starts a node with unchecked arguments, and returns the error message. */
const said = (group: unknown, options?: unknown) =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => void lines.push(String(message)))
    const Node = CloudNode.layer(group as RpcGroup.RpcGroup<never>, options as CloudNodeOptions)
    const exit = yield* Effect.exit(
      Layer.build(Layer.fresh(Node)).pipe(Effect.provide(Logger.layer([logger])))
    )
    // Collections are created in the background.
    yield* Effect.sleep("100 millis")
    return Exit.isFailure(exit) ? Cause.pretty(exit.cause) : lines.join("\n")
  }).pipe(Effect.scoped, Effect.provide(Base))

const none = RpcGroup.make()
const listen = "127.0.0.1:7401"

simulated.each<readonly [what: string, group: unknown, options: unknown, cure: string]>([
  ["a service in the place of a group", Shout, { listen }, "RpcGroup.make(Shout)"],
  ["no group", { listen }, undefined, "RpcGroup.make(Shout)"],
  ["no options", none, undefined, "{ listen: "],
  ["no address", none, {}, "write it like 127.0.0.1:7400"],
  ["a port as its address", none, { listen: 7400 }, "the port alone is not enough"],
  ["seeds without an address", none, { listen, seeds: " " }, "there is none"],
  ["an empty name of the cloud", none, { listen, cluster: "" }, '["cluster"]'],
  ["an empty name of its own", none, { listen, name: "" }, "1 to 128 letters"],
  ["a name with a space", none, { listen, name: "node a" }, "1 to 128 letters"],
  ["a name with a slash", none, { listen, name: "rack/a" }, "1 to 128 letters"],
  ["a host as the address for others", none, { listen, advertise: "a" }, "the port is missing"],
  ["port 0 for others", none, { listen, advertise: "a:0" }, "port 0 cannot be dialled"],
  ["an empty folder", none, { listen, data: "" }, '["data"]'],
  ["a database for nobody it knows", none, { listen, database: "client" }, 'write "nodes"'],
  ["a text as capacity", none, { listen, capacity: "4" }, '["capacity"]'],
  ["no duration", none, { listen, drainTimeout: "3 sec" }, 'write it like "3 seconds"'],
  ["no handler", RpcGroup.make(Shout), { listen }, "provide Shout.toLayer("],
  ["names as collections", none, { listen, collections: ["notes"] }, "has a name and a schema"]
])("a node with %s explains the fix", ([, group, options, cure]) =>
  Effect.map(said(group, options), (text) => assert.include(text, cure))
)

simulated("a node whose seed belongs to another cloud says so, and how to join it", () =>
  Effect.gen(function* () {
    yield* startNode(7401, [], { cluster: "shop" })
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => void lines.push(String(message)))
    yield* Effect.forkScoped(Effect.provide(startNode(7402, [7401]), Logger.layer([logger])))
    yield* Effect.sleep("1 second")
    assert.lengthOf(lines, 1)
    assert.include(lines[0], "127.0.0.1:7401: cloud differs: we have distri")
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("a collection that is not in a list is created too", () =>
  Effect.gen(function* () {
    class Notes extends Collection.make("notes", {
      document: Schema.Struct({ _id: Schema.String })
    }) {}
    yield* startNode(7401, [], { collections: Notes as never })
    const notes = (yield* startClient([7401])).collection(Notes)
    const created = Effect.retry(notes.count(), Schedule.spaced("20 millis"))
    assert.strictEqual(yield* Effect.timeout(created, "5 seconds"), 0)
  }).pipe(Effect.scoped, Effect.provide(Base))
)

/** Invalid client calls from untyped programs. */
const asked: ReadonlyArray<
  readonly [what: string, ask: (client: any) => Effect.Effect<unknown, unknown>, cure: string]
> = [
  ["a name in the place of a service", (client) => client.call("Shout", "x"), "with sendData"],
  ["no duration", (client) => client.call(Shout, "x", { timeout: "3 sec" }), '"3 seconds"'],
  [
    "NaN as a duration",
    (client) => client.call(Shout, "x", { timeout: Number.NaN }),
    '"3 seconds"'
  ],
  ["a text as data", (client) => client.sendData("x", "Shout"), "new TextEncoder()"],
  ["no name", (client) => client.sendData(new Uint8Array()), "the name of the service"],
  [
    "a text as parameters",
    (client) => client.sendDataWithParams(new Uint8Array(), "AddDocument", "notes"),
    '["notes"]'
  ],
  [
    "a node with a scheme",
    (client) => client.call(Shout, "x", { node: "http://localhost:7401" }),
    "leave out http://"
  ],
  ["a port to register", (client) => client.registerNode(7401), "the port alone"],
  ["a Map where anything is due", (client) => client.call(Whatever, new Map()), "fromEntries"]
]
class Whatever extends Service.make("Whatever", {
  payload: Schema.Unknown,
  success: Schema.Unknown
}) {}

simulated.each(asked)("a client that is asked for %s says what to do", ([, ask, cure]) =>
  Effect.gen(function* () {
    const exit = yield* Effect.exit(ask(yield* startClient([7401])))
    assert.isTrue(Exit.isFailure(exit))
    if (Exit.isFailure(exit)) assert.include(Cause.pretty(exit.cause), cure)
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("[SC6] a result that JSON would encode only in part fails its call", () =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.make(
      ({ cause, message }) => void lines.push(`${message} ${Cause.pretty(cause)}`)
    )
    const Node = CloudNode.layer(RpcGroup.make(Whatever), { listen }).pipe(
      Layer.provide(Whatever.toLayer(() => Effect.succeed({ a: 1, b: new Map([[1, 2]]) })))
    )
    yield* Effect.provide(Layer.build(Node), Logger.layer([logger]))
    const client = yield* startClient([7401])
    for (const _ of [1, 2])
      assert.strictEqual((yield* Effect.flip(client.call(Whatever, null)))._tag, "ServiceFailed")
    assert.match(lines[0]!, /JSON would lose a Map; send Object.fromEntries\(map\)\s+at \["b"\]/)
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("[SC7] an error that JSON would encode only in part fails its call", () =>
  Effect.gen(function* () {
    class Rejected extends Schema.TaggedError<Rejected>()("Rejected", { why: Schema.Unknown }) {}
    class Check extends Service.make("Check", { payload: Schema.Boolean, error: Rejected }) {}
    const handler = Check.toLayer((isMap) =>
      Effect.fail(new Rejected({ why: isMap ? new Map([[1, 2]]) : { a: 1 } }))
    )
    yield* Layer.build(Layer.provide(CloudNode.layer(RpcGroup.make(Check), { listen }), handler))
    const client = yield* startClient([7401])
    assert.strictEqual((yield* Effect.flip(client.call(Check, false)))._tag, "Rejected")
    assert.strictEqual((yield* Effect.flip(client.call(Check, true)))._tag, "ServiceFailed")
  }).pipe(Effect.scoped, Effect.provide(Base))
)

it("a service without a name, or with types in the place of schemas, says what is missing", () => {
  const make = Service.make as (...given: ReadonlyArray<unknown>) => unknown
  assert.throws(() => make({ payload: Schema.String }), /a service has a name/)
  for (const payload of [String, "string", { text: Schema.String }])
    assert.throws(() => make("Shout", { payload }), /Schema.String, and not String/)
})

simulated("a collection without a schema says what is missing", () =>
  Effect.gen(function* () {
    const client = yield* startClient([7401])
    assert.throws(() => client.collection("notes" as never), /a collection has a name and a schema/)
  }).pipe(Effect.scoped, Effect.provide(Base))
)

it.effect("without a network a node and a client say which layer provides it", () =>
  Effect.gen(function* () {
    const node = CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:7401" })
    for (const layer of [node, Client.layer({ seeds: ["127.0.0.1:7401"] })]) {
      const exit = yield* Effect.exit(Layer.build(layer as unknown as Layer.Layer<never>))
      assert.isTrue(Exit.isFailure(exit) && Cause.pretty(exit.cause).includes("DistriNode.layer"))
    }
  }).pipe(Effect.scoped)
)

it.each([
  ["HTTP/1.1 400", "is a web server"],
  ["SSH-2.0", 'its answer begins with "SSH-"'],
  ["\0\0\x01\0", "announced a frame of 256 bytes"]
])("the error identifies a foreign server that answers %j", (answer, expected) => {
  const bytes = new DataView(new TextEncoder().encode(answer).buffer).getUint32(0)
  const { message } = new FrameTooLarge({ remote: "127.0.0.1:80", bytes, maxBytes: 1 })
  assert.include(message, expected)
})
