import { Client, CloudNode, StoredFile } from "@distri/core"
import * as Stats from "@distri/features/monitoring/Stats"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StandIn, Storage } from "@distri/database/protocol/storage/Storage"
import { assert } from "@effect/vitest"
import { Cause, Context, Effect, Layer, Schema } from "effect"
import { Albums, Api, handlers } from "../../harness/albums.ts"
import { long } from "../../harness/tags.ts"
import { Gateway } from "../src/index.ts"
import { isDownload } from "../src/routes/storedFile.ts"
import { byToken, startGateway, startNode, test, testBoth } from "./support.ts"

const ada = { cookie: "user=ada" }

long(testBoth)("[FI7] a download answers ranges, conditions and HEAD", function* (how) {
  const { refuses, send, store } = yield* start(how)
  yield* store("0123456789", "video/mp4")
  const { headers } = yield* send("HEAD /covers/a", "", { ...ada, range: "bytes=1-2" })
  assert.deepInclude(headers, {
    "content-length": "10",
    "accept-ranges": "bytes",
    "content-type": "video/mp4"
  })
  const etag = headers.etag!
  const whole = "200 0123456789"
  for (const [given, expected] of [
    [{}, whole],
    [{ range: "bytes=2-4" }, "206 234 bytes 2-4/10"],
    [{ range: "bytes=8-" }, "206 89 bytes 8-9/10"],
    [{ range: `bytes=9-${"9".repeat(400)}` }, "206 9 bytes 9-9/10"],
    [{ range: "bytes=-3" }, "206 789 bytes 7-9/10"],
    [{ range: "bytes=-30" }, "206 0123456789 bytes 0-9/10"],
    [{ range: "bytes=10-" }, "416 bytes */10"],
    [{ range: "bytes=-0" }, "416 bytes */10"],
    [{ range: "bytes=4-2" }, whole],
    [{ range: "bytes=0-1,4-5" }, whole],
    [{ range: "bytes=0-0", "if-range": etag }, "206 0 bytes 0-0/10"],
    [{ range: "bytes=0-0", "if-range": `W/${etag}` }, whole],
    [{ "if-none-match": `"x", W/${etag}` }, "304"],
    [{ "if-match": etag }, whole],
    [{ "if-match": `"x"` }, "412"]
  ] as const) {
    const got = yield* send("GET /covers/a", "", { ...ada, ...given })
    const parts = [got.status, !got.json && got.text, got.headers["content-range"]]
    assert.strictEqual(parts.filter(Boolean).join(" "), expected)
  }
  yield* refuses(401, "", "GET /covers/a", "", { "if-none-match": etag })
  yield* refuses(404, "DocumentNotFound", "GET /covers/b", "", ada)
  yield* store("", "video/mp4")
  assert.deepInclude(yield* send("GET /covers/a", "", { ...ada, "if-none-match": etag }), {
    status: 200,
    text: ""
  })
  assert.propertyVal(yield* send("GET /covers/a", "", { ...ada, range: "bytes=-5" }), "status", 200)
  assert.propertyVal(yield* send("GET /covers/a", "", { ...ada, range: "bytes=0-" }), "status", 416)
})

test("[FI18] a gateway with a login serves no collection that has files", function* () {
  const { client } = yield* startNode
  yield* startGateway(client, { collections: [Albums] })
  const starting = startGateway(client, { collections: [Albums], ...byToken })
  assert.include(Cause.pretty(yield* Effect.flip(Effect.sandbox(starting))), "another user's file")
})

test("[FI7] a cache that asks again learns the new name of a file", function* () {
  const { send, store } = yield* start({})
  const cover = yield* store("a", "text/plain")
  const { etag } = (yield* send("GET /covers/a", "", ada)).headers
  yield* send(
    "POST /call/Save",
    { _id: "a", cover: { ...cover, name: "new.txt" }, photos: [] },
    ada
  )
  const { headers, status } = yield* send("GET /covers/a", "", { ...ada, "if-none-match": etag })
  assert.deepStrictEqual(
    [status, headers["content-disposition"]],
    [304, "inline; filename*=UTF-8''new.txt"]
  )
})

test("[FI7] a stored page does not run, whatever its name", function* () {
  const { send, store } = yield* start({})
  for (const type of ["text/html", "image/svg+xml"]) {
    yield* store("<p>", type, '"猫".html')
    assert.deepInclude((yield* send("GET /covers/a", "", { ...ada, range: "bytes=0-" })).headers, {
      "content-disposition": "attachment; filename*=UTF-8''%22%E7%8C%AB%22.html",
      "content-security-policy": "sandbox",
      "x-content-type-options": "nosniff"
    })
  }
})

test("[FI8] with the storage down, files fail clearly, and all else goes on", function* () {
  const { bucket, refuses, send, store } = yield* start({})
  const cover = yield* store("x", "text/plain")
  bucket.failureRatio = 1
  yield* refuses(503, "the storage of files is unavailable", "POST /files", "x", ada)
  yield* refuses(503, "the storage of files is unavailable", "GET /covers/a", "", ada)
  assert.strictEqual(
    (yield* send("POST /call/Save", { _id: "b", cover, photos: [] }, ada)).status,
    204
  )
  yield* refuses(
    403,
    "upload it again",
    "POST /call/Push",
    { id: "a", file: { ...cover, size: 2 } },
    ada
  )
  bucket.failureRatio = 0
  assert.strictEqual((yield* send("GET /covers/b", "", ada)).text, "x")
})

long(test)("[FI7] the gateway in a node's process reads the storage itself", function* () {
  const gateway = Gateway.layer({ listen: "127.0.0.1:0", services: Api, stopDelay: 0, ...byToken })
  const node = CloudNode.layer(Api, { listen: "127.0.0.1:0", storage: Storage.layerMemory })
  const built = yield* Layer.build(Layer.provideMerge(gateway, Layer.provide(node, handlers)))
  const send = (path: string, body: string | null = null) => {
    const init = { method: body ? "POST" : "GET", body, headers: { ...ada, range: "bytes=1-2" } }
    return Effect.promise(() =>
      fetch(Context.get(built, Gateway).url + path, init).then((got) => got.text())
    )
  }
  yield* send("/call/Save", `{"_id":"a","photos":[],"cover":${yield* send("/files", "0123")}}`)
  assert.strictEqual(yield* send("/covers/a"), "12")
  const shown = Stats.render(yield* Context.get(built, CloudNode).stats)
  assert.notInclude(shown, "ReadFile")
  assert.match(shown, /Send:? +1$/m)
})

test("[FI7] a file that is absent or lost is 404, and a short one breaks off", function* () {
  const { bucket, open, refuses, send, store } = yield* start({})
  const results = [
    StoredFile,
    Schema.NullishOr(StoredFile),
    Schema.ReadonlySet(StoredFile),
    Schema.Null
  ]
  assert.deepStrictEqual(results.map(isDownload), [true, true, false, false])
  yield* send("POST /call/Save", { _id: "b", photos: [] }, ada)
  yield* refuses(404, "FileNotFound", "GET /covers/b", "", ada)
  const key = `files/${(yield* store("hello", "text/plain")).fileId}`
  bucket.objects.set(key, { bytes: Uint8Array.of(1), modifiedMs: 0 })
  const short = yield* open("GET /covers/a", "", ada)
  yield* Effect.callback((resume) => void short.resume().on("error", () => resume(Effect.void)))
  bucket.objects.delete(key)
  yield* refuses(404, "FileNotFound", "GET /covers/a", "", ada)
})

const start = Effect.fnUntraced(function* (how: { isMounted?: boolean }) {
  const bucket = new MemoryBucket()
  const node = Layer.provide(CloudNode.layer(Api, { listen: "127.0.0.1:0" }), [
    handlers,
    Layer.succeed(StandIn, bucket)
  ])
  const seeds = [Context.get(yield* Layer.build(node), CloudNode).address]
  const client = Context.get(yield* Layer.build(Client.layer({ seeds })), Client)
  const http = yield* startGateway(client, { services: Api, collections: [], ...byToken, ...how })
  const store = Effect.fnUntraced(function* (text: string, type: string, name = "a") {
    const { json } = yield* http.send("POST /files", text, { ...ada, "content-type": type })
    const saved = yield* http.send(
      "POST /call/Save",
      { _id: "a", cover: { ...json, name }, photos: [] },
      ada
    )
    assert.strictEqual(saved.text, "")
    return json
  })
  return { ...http, bucket, store }
})
