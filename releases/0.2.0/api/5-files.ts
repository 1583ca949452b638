/** Uploads, downloads and `Files`; a folder and a bucket as storage; a scheduled backup. */
import {
  Client,
  CloudNode,
  Collection,
  db,
  DocumentNotFound,
  Files,
  Mutation,
  Query,
  Service,
  Storage,
  StoredFile,
  Upload,
  User
} from "distri"
import { Gateway } from "distri/gateway"
import { FolderStorage } from "distri/node"
import * as S3 from "distri/s3"
import { Effect, Layer, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import * as assert from "node:assert/strict"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { distri } from "./command.ts"
import { eventually, has, listen, run, temporaryFolder } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, owner: Schema.String, file: StoredFile })
}) {}

const ById = Schema.Struct({ id: Schema.String })

class Send extends Upload.make("Send", { http: "POST /files", user: Me, bytesMax: 1000 }) {}

class Keep extends Mutation.make("Keep", {
  http: "PUT /notes/:id",
  user: Me,
  payload: Schema.Struct({ id: Schema.String, file: StoredFile })
}) {}

class Download extends Query.make("Download", {
  http: "GET /notes/:id",
  user: Me,
  payload: ById,
  success: StoredFile,
  error: DocumentNotFound.annotate({ httpApiStatus: 404 })
}) {}

class Shout extends Service.make("Shout", {
  http: "POST /notes/:id/shout",
  user: Me,
  payload: ById,
  success: Schema.String
}) {}

const Api = RpcGroup.make(Send, Keep, Download, Shout)

const own = ({ id }: { readonly id: string }) => Effect.succeed({ owner: id })

/** Stores a copy of a file in capitals, and reads that back. */
const shout = Effect.fnUntraced(function* ({ id }: typeof ById.Type) {
  const client = yield* Client
  const file = yield* client.call(Download, { id })
  const bytes = Files.read(file).pipe(
    Stream.decodeText,
    Stream.map((part) => part.toUpperCase()),
    Stream.encodeText
  )
  const copy = yield* Files.put({ name: "loud.txt", type: file.type, bytes })
  return yield* Stream.mkString(Stream.decodeText(Files.read(copy)))
}, Effect.orDie)

const handlers = Layer.mergeAll(
  Notes.rules(Me, { read: own, write: own }),
  Send.toLayer(({ file }) => Effect.succeed(file.type === "text/plain")),
  Keep.toLayer(function* ({ file, id }) {
    yield* db(Notes).add({ _id: id, owner: (yield* Me).id, file })
  }),
  Download.toLayer(({ id }) => Effect.map(db(Notes).getOrFail(id), ({ file }) => file)),
  Shout.toLayer(shout)
)

const folder = temporaryFolder()

const node = CloudNode.layer(Api, {
  listen,
  collections: [Notes],
  storage: FolderStorage.layer(folder),
  backup: { cron: "0 3 * * *", zone: "UTC", keep: 2 }
})

const server = Gateway.layer({
  listen,
  services: Api,
  authenticate: async ({ token }) => (token === undefined ? undefined : { id: token })
}).pipe(Layer.provide(node), Layer.provide(handlers))

const visitor = (url: string, user: string) => {
  const authorization = `Bearer ${user}`
  return {
    send: (content: string, type = "text/plain") => {
      const body = new FormData()
      body.append("file", new File([content], "note.txt", { type }))
      return fetch(`${url}/files`, { method: "POST", headers: { authorization }, body })
    },
    keep: (id: string, file: unknown) => {
      const headers = { authorization, "content-type": "application/json" }
      return fetch(`${url}/notes/${id}`, { method: "PUT", headers, body: JSON.stringify({ file }) })
    },
    download: (id: string, headers = {}) =>
      fetch(`${url}/notes/${id}`, { headers: { authorization, ...headers } }),
    shout: (id: string) =>
      fetch(`${url}/notes/${id}/shout`, { method: "POST", headers: { authorization } })
  }
}

const filesOfAUser = async (url: string) => {
  const ada = visitor(url, "ada")
  const eve = visitor(url, "eve")
  const file = await (await ada.send("hello, world")).json()
  has(file, { fileId: String, name: "note.txt", type: "text/plain", size: 12 })
  has(await ada.send("<p>", "text/html"), { status: 403 })
  has(await ada.send("x".repeat(1001)), { status: 413 })

  has(await eve.keep("stolen", file), { status: 403 })
  has(await ada.keep("altered", { ...(file as object), size: 5 }), { status: 403 })
  has(await ada.keep("first", file), { status: 204 })

  const whole = await ada.download("first")
  assert.equal(await whole.text(), "hello, world")
  assert.equal(whole.headers.get("x-content-type-options"), "nosniff")
  has(await ada.download("first", { "if-none-match": whole.headers.get("etag") }), { status: 304 })
  const part = await ada.download("first", { range: "bytes=7-9" })
  has([part.status, await part.text()], [206, "wor"])
  has(await eve.download("first"), { status: 404 })

  assert.equal(await (await ada.shout("first")).json(), "HELLO, WORLD")
}

/** The leader takes the first one at once. */
const aScheduledBackup = () =>
  eventually(async () => {
    const [newest] = await distri(["restore", folder])
    has(newest, { file: String, bytes: Number })
  })

const check = async (url: string) => {
  await filesOfAUser(url)
  await aScheduledBackup()
}

await run(Gateway.use(({ url }) => Effect.promise(() => check(url))).pipe(Effect.provide(server)))

/** As much of S3 as one small object needs. */
const objects = new Map<string, string>()
const bucket = createServer(async (request, response) => {
  const [key = ""] = request.url!.split("?")
  if (request.method === "PUT") objects.set(key, await text(request))
  response.statusCode = objects.has(key) ? 200 : 404
  response.end(request.method === "GET" ? objects.get(key) : undefined)
})
await once(bucket.listen(0, "127.0.0.1"), "listening")

const inBucket = S3.layer({
  bucket: "shop",
  prefix: "production",
  endpoint: `http://127.0.0.1:${(bucket.address() as AddressInfo).port}`,
  region: "us-east-1",
  credentials: { accessKeyId: "key", secretAccessKey: "secret" },
  timeout: "1 minute"
})

const putAndGet = Effect.gen(function* () {
  const storage = yield* Storage
  yield* storage.put("files/a1", Stream.encodeText(Stream.make("hello")))
  assert.equal(objects.get("/shop/production/files/a1"), "hello")
  assert.equal(yield* Stream.mkString(Stream.decodeText(storage.get("files/a1"))), "hello")
})

await run(Effect.provide(putAndGet, inBucket))
bucket.close()
console.log("ok uploads, downloads, a scheduled backup, a bucket")
