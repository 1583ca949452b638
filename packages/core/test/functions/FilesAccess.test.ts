/** Who gets the bytes of a file outside of mutations. */
import { assert } from "@effect/vitest"
import { Cause, type Context, Effect, Layer, Option, Redacted, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { fileOf } from "../../../harness/albums.ts"
import { clientAs, cloudKey, keyOf } from "../../../harness/callers.ts"
import { address } from "../../../harness/cloud.ts"
import * as NodePart from "@distri/features/node/NodePart"
import { ReadFile } from "@distri/functions/files/ReadFile"
import {
  asSystem,
  Client,
  Collection,
  Database,
  db,
  Files,
  Mutation,
  Query,
  Service,
  StoredFile,
  Upload
} from "../../src/index.ts"
import { inBackground } from "@distri/rpc/request/Actor"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { ada, Me, startNode, tagOf, test } from "./users.ts"

const { String: Text, Struct } = Schema
const document = Struct({
  _id: Text,
  reader: Text,
  file: Schema.NullOr(StoredFile),
  tag: Schema.optionalKey(Text)
})
class Shares extends Collection.make("shares", { document }) {}
class Scans extends Collection.make("scans", { document, open: true }) {}

const reads = { payload: StoredFile, success: Text }
class Send extends Upload.make("Send", { user: Me }) {}
class Read extends Service.make("Read", { ...reads, user: Me }) {}
class ForGuests extends Service.make("ForGuests", reads) {}
class Own extends Service.make("Own", { ...reads, callers: "nodes" }) {}
class Relay extends Service.make("Relay", { ...reads, user: Me }) {}
class Echo extends Query.make("Echo", { user: Me, payload: StoredFile, success: StoredFile }) {}
class Nested extends Service.make("Nested", {
  user: Me,
  payload: Schema.ReadonlyMap(Text, Schema.Option(Schema.Redacted(Struct(StoredFile.fields)))),
  success: Text
}) {}
class Items extends Service.make("Items", {
  user: Me,
  payload: Service.input(StoredFile),
  success: Text
}) {}
class ById extends Service.make("ById", { user: Me, payload: Text, success: Text }) {}
const download = { user: Me, payload: Text, success: Schema.NullOr(StoredFile) }
class MadeUp extends Query.make("MadeUp", download) {}
class Tag extends Mutation.make("Tag", { user: Me, payload: Text }) {}
class Keep extends Mutation.make("Keep", { user: Me, payload: StoredFile }) {}
class Found extends Query.make("Found", download) {}

const textOf = (file: StoredFile) =>
  Effect.orDie(Stream.mkString(Stream.decodeText(Files.read(file))))
const guess = (fileId: string) => ({ fileId, name: "a", type: "text/plain", size: 6 })
const own = ({ id }: { readonly id: string }) => Effect.succeed({ reader: id })
const bob = Me.as({ id: "bob" })

const startWith = Effect.gen(function* () {
  const handlers = Layer.mergeAll(
    Shares.rules(Me, { read: own, write: own }),
    Send.toLayer(() => Effect.succeed(true)),
    Read.toLayer(textOf),
    ForGuests.toLayer(textOf),
    Own.toLayer(textOf),
    Relay.toLayer((file) => Effect.orDie(Client.use(({ call }) => call(Own, file)))),
    Echo.toLayer((file) => Effect.succeed(file)),
    Nested.toLayer(() => Effect.succeed("secret")),
    Items.toLayer((files) => Stream.mkString(Stream.mapEffect(files, textOf))),
    ById.toLayer((fileId) => textOf(guess(fileId))),
    MadeUp.toLayer((name) => Effect.succeed(guess(name.replace(".txt", "")))),
    Tag.toLayer(function* (text) {
      const share = { _id: "b", reader: (yield* Me).id, file: null, tag: text.toLowerCase() }
      yield* Effect.orDie(db(Shares).add(share))
    }),
    Keep.toLayer(function* (file) {
      yield* db(Shares).get("b")
      yield* Effect.orDie(db(Shares).update("b", { set: { file } }))
    }),
    Found.toLayer(function* (fileId) {
      const all = yield* asSystem(db(Shares).find({}))
      return all.find(({ file }) => file?.fileId === fileId)?.file ?? null
    })
  )
  const Api = RpcGroup.make(Send, Read, ForGuests, Own, Relay, Echo, Nested, Items, ById).add(
    MadeUp,
    Found,
    Tag,
    Keep
  )
  const { context } = yield* startNode(Api, handlers, {
    collections: [Shares, Scans],
    database: (caller) => caller._tag === "Client" && caller.name === "export"
  })
  const client = yield* clientAs(cloudKey)
  const file = yield* ada(client.upload(Send, { file: fileOf("secret") }))
  const store = (
    definition: typeof Shares | typeof Scans,
    reader: string,
    held = file as {} | null
  ) =>
    Database.use(({ documents }) =>
      Collection.over(documents, definition as typeof Shares).replace(
        { _id: "a", reader, file: held as StoredFile },
        { upsert: true }
      )
    ).pipe(asSystem, Effect.provide(context))
  return { client, context, file, store }
})

const start = startWith.pipe(
  Effect.provideServiceEffect(
    StandIn,
    Effect.sync(() => new MemoryBucket())
  )
)

test("[FI15] a call names only a file that its caller has uploaded, or that a rule shows it", function* () {
  const { client, file, store } = yield* start
  const nested = new Map([["a", Option.some(Redacted.make(file))]])
  const ways: ReadonlyArray<Effect.Effect<unknown, { readonly _tag: string }>> = [
    client.call(Read, file),
    client.call(Relay, file),
    Effect.as(client.call(Echo, file), "secret"),
    client.call(Nested, nested),
    client.upload(Items, Stream.make(file)),
    client.call(ById, file.fileId),
    Effect.as(client.call(MadeUp, `${file.fileId}.txt`), "secret")
  ]
  const gets = (as: typeof bob, expected: string) =>
    Effect.map(as(Effect.forEach(ways, (way) => tagOf(way))), (all) =>
      assert.deepEqual(
        all,
        ways.map(() => expected)
      )
    )
  yield* gets(ada, "secret")
  yield* gets(bob, "NotAuthorized")
  yield* store(Scans, "bob")
  yield* store(Shares, "eve")
  yield* gets(bob, "NotAuthorized")
  yield* store(Shares, "bob")
  yield* gets(bob, "secret")
  yield* store(Shares, "bob", null)
  yield* gets(bob, "NotAuthorized")
  assert.equal(yield* tagOf(client.call(ForGuests, file)), "NotAuthorized")
})

test("[FI15] a query returns the file of a document that it has read, and a file has its stored size", function* () {
  const { client, file, store } = yield* start
  yield* store(Shares, "eve")
  assert.deepEqual(yield* bob(client.call(Found, file.fileId)), file)
  assert.equal(yield* ada(tagOf(client.call(Read, { ...file, size: 1 }))), "ServiceFailed")
})

test("[FI4] [FI15] a document that only mentions a file gives nobody that file", function* () {
  const { client, file } = yield* start
  yield* bob(client.call(Tag, file.fileId.toUpperCase()))
  const tries = [tagOf(client.call(Read, file)), tagOf(client.call(Keep, file))]
  assert.deepEqual(yield* bob(Effect.all(tries)), ["NotAuthorized", "NotAuthorized"])
})

test("[FI16] a job or a route reads a file only if the user for whom it acts may have it", function* () {
  const { context, file, store } = yield* start
  const readIn = (place: Context.Context<Database>) =>
    Effect.forEach(
      [textOf(file), asSystem(textOf(file)), ada(textOf(file)), bob(textOf(file))],
      (read) =>
        Effect.provideContext(read, place).pipe(
          Effect.catchCause((cause) =>
            Effect.succeed(/for nobody|no rule shows/.exec(Cause.pretty(cause))?.[0])
          )
        )
    )
  const [route, job] = [readIn(context), readIn(inBackground(context, "a job"))]
  assert.deepEqual(yield* job, ["secret", "secret", "secret", "no rule shows"])
  yield* store(Scans, "")
  assert.deepEqual(yield* job, ["secret", "secret", "secret", "secret"])
  assert.deepEqual(yield* route, ["for nobody", "secret", "secret", "no rule shows"])
  yield* store(Shares, "bob")
  assert.deepEqual(yield* route, ["for nobody", "secret", "secret", "secret"])
})

test("[FI17] only a key that is trusted with users or the database reads a file by its id", function* () {
  const { fileId, size } = (yield* start).file
  const read = Effect.fnUntraced(function* (name: string) {
    const bytes = (yield* clientAs(keyOf(name))).stream(ReadFile, { fileId, start: 0, end: size })
    return yield* tagOf(Stream.mkString(Stream.decodeText(bytes)))
  })
  assert.deepEqual(yield* Effect.forEach(["gateway", "export", "shop"], read), [
    "secret",
    "secret",
    "NotAuthorized"
  ])
})

test("[FI19] a node without users gives nobody the file of a user", function* () {
  const bucket = new MemoryBucket()
  const { file } = yield* Effect.provideService(startWith, StandIn, bucket)
  const { context } = yield* startNode(RpcGroup.make(ForGuests), ForGuests.toLayer(textOf), {
    listen: address(7402),
    seeds: [address(7401)],
    collections: [Scans],
    database: "nodes"
  }).pipe(Effect.provideService(StandIn, bucket))
  const own = yield* Effect.provideContext(Files.put(fileOf("public")), context)
  const [shop, to] = [yield* clientAs(keyOf("shop"), [7402]), { node: address(7402) as never }]
  const ask = (each: StoredFile) =>
    Effect.all([
      tagOf(shop.call(ForGuests, each, to)),
      tagOf(
        Stream.mkString(
          Stream.decodeText(
            shop.stream(ReadFile, { fileId: each.fileId, start: 0, end: each.size }, to)
          )
        )
      )
    ])
  assert.deepEqual(yield* ask(own), ["public", "public"])
  const [called, read] = yield* ask(file)
  assert.equal(called, "NotAuthorized")
  assert.match(read, /CloudUnreachable|NotReady|NotAuthorized/)
  // The node with users serves the gateway, whichever node that asks first.
  const gateway = yield* clientAs(keyOf("gateway"), [7402, 7401], 2)
  const bytes = gateway.stream(ReadFile, { fileId: file.fileId, start: 0, end: file.size })
  const texts = yield* Effect.replicateEffect(Stream.mkString(Stream.decodeText(bytes)), 20)
  assert.deepEqual([...new Set(texts)], ["secret"])
})

test("[FI19] a node that denies by default, but has no users, serves the program's own files", function* () {
  const app = { services: [], collections: [], hasUsers: true, handlers: Layer.empty }
  const handlers = Layer.merge(ForGuests.toLayer(textOf), NodePart.layer("app", app))
  const { context } = yield* startNode(RpcGroup.make(ForGuests), handlers, {
    collections: [Scans],
    database: "nodes"
  }).pipe(Effect.provideService(StandIn, new MemoryBucket()))
  const own = yield* Effect.provideContext(Files.put(fileOf("public")), context)
  assert.equal(yield* Effect.provideContext(textOf(own), context), "public")
  const gateway = yield* clientAs(keyOf("gateway"))
  const bytes = gateway.stream(ReadFile, { fileId: own.fileId, start: 0, end: own.size })
  assert.equal(yield* Stream.mkString(Stream.decodeText(bytes)), "public")
})
