/** Buckets with Object Lock or versions, and connections that break. `Storage.test.ts` has the contract. */
import { S3 as AwsClient } from "@aws-sdk/client-s3"
import { Storage } from "@distri/core"
import { afterAll, assert, beforeAll, it, vi } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Stream } from "effect"
import { createHash } from "node:crypto"
import { once } from "node:events"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { buffer } from "node:stream/consumers"
import { credentials, missingMinio, startMinio } from "../../harness/minio.ts"
import { skipOrFail } from "../../harness/missingProgram.ts"
import { long } from "../../harness/tags.ts"
import * as S3 from "../src/S3.ts"

beforeAll(() => void vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true"))
afterAll(() => void vi.unstubAllEnvs())

const partBytes = 5 << 20
const large = Stream.make(new Uint8Array(partBytes + 1))

it.live.each([
  ["one request", Stream.make(Uint8Array.of(1))],
  ["parts", large]
] as const)("[SO3] a bucket that asks for the MD5 of a body gets it, in %s", ([, bytes]) =>
  Effect.gen(function* () {
    let refusals = 0
    const { put } = yield* serve((request, reply, body) => {
      const md5 = createHash("md5").update(body).digest("base64")
      if (request.method !== "PUT" || request.headers["content-md5"] === md5)
        return accept(request, reply)
      refusals += 1
      return refuse(
        reply,
        400,
        "InvalidRequest",
        "Content-MD5 OR x-amz-checksum- HTTP header is required"
      )
    })
    yield* put("a", bytes)
    assert.isAbove(refusals, 0)
    refusals = 0
    yield* put("b", bytes)
    assert.strictEqual(refusals, 0)
  })
)

it.live.each([
  [1, "Success"],
  [2, "Failure"]
] as const)(
  "[SO3] a read that breaks off %i times before its first byte is a %s",
  ([breaks, expected]) =>
    Effect.gen(function* () {
      let reads = 0
      const { get } = yield* serve((request, reply) => {
        reply.writeHead(200, { "content-length": 2 })
        if (++reads > breaks) return reply.end("ok")
        reply.flushHeaders()
        return request.socket.end()
      })
      const exit = yield* Effect.exit(Stream.runDrain(get("a")))
      assert.deepStrictEqual([exit._tag, reads], [expected, 2])
    })
)

it.live.each([
  ["is new", undefined, partBytes + 1, "Success"],
  ["replaces another", "old", partBytes + 1, "Success"],
  ["was there before", "new", partBytes + 1, "Failure"],
  ["has another size", undefined, 1, "Failure"]
] as const)(
  "[SO1] [SO3] the last reply of an upload is lost, and the object %s",
  ([, before, size, expected]) =>
    Effect.gen(function* () {
      let isComplete = false
      const { put } = yield* serve((request, reply) => {
        const etag = isComplete ? "new" : before
        if (request.method === "HEAD" && etag)
          return reply.writeHead(200, { "content-length": size, etag }).end()
        if (request.method !== "POST" || !request.url!.includes("uploadId"))
          return accept(request, reply)
        if (isComplete) return refuse(reply, 404, "NoSuchUpload")
        isComplete = true
        return request.socket.destroy()
      })
      assert.propertyVal(yield* Effect.exit(put("a", large)), "_tag", expected)
    })
)

it.live("[SO9] an abandoned upload that is gone meanwhile does not keep the next", () =>
  Effect.gen(function* () {
    const upload =
      "<Upload><Key>shop/files/a</Key><UploadId>1</UploadId><Initiated>2020-01-01T00:00:00Z</Initiated></Upload>"
    let aborts = 0
    const { removeAbandoned } = yield* serve(({ method }, reply) => {
      if (method === "GET")
        return reply.end(
          `<ListMultipartUploadsResult>${upload}${upload}</ListMultipartUploadsResult>`
        )
      aborts += 1
      return refuse(reply, 404, "NoSuchUpload")
    })
    yield* removeAbandoned!(Infinity)
    assert.strictEqual(aborts, 2)
  })
)

it.live("[SO3] a retention without versions is named as the cause", () =>
  Effect.gen(function* () {
    const storage = yield* serve((_, reply) => refuse(reply, 403, "RetentionPolicyNotMet"))
    const { issue, reason } = yield* Effect.flip(storage.delete("a"))
    assert.match(`${reason}: ${issue}`, /^Refused.*on a bucket with versions/)
  })
)

it.live("[CB28] an archived object is no passing failure", () =>
  Effect.gen(function* () {
    const storage = yield* serve((_, reply) => refuse(reply, 403, "InvalidObjectState"))
    const { issue, reason } = yield* Effect.flip(Stream.runDrain(storage.get("a")))
    assert.match(`${reason}: ${issue}`, /^Refused.*is archived/)
  })
)

const expiry =
  "<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration>"
const ruleFor = (prefix: string, status = "Enabled") =>
  `<Rule><Status>${status}</Status><Filter><Prefix>${prefix}</Prefix></Filter>${expiry}</Rule>`

it.live.each([
  ["has no versions", undefined, undefined, 0],
  ["has suspended them", "null", undefined, 0],
  ["hides its rules", "v1", undefined, 1],
  ["has no rule for versions", "v1", "<Rule><Status>Enabled</Status></Rule>", 1],
  ["has disabled it", "v1", ruleFor("", "Disabled"), 1],
  ["has it only for files", "v1", ruleFor("shop/files/"), 1],
  ["has it", "v1", ruleFor("shop/"), 0]
] as const)("[FI12] the warnings of a bucket that %s", ([, version, rules, count]) =>
  Effect.gen(function* () {
    const marker = version && { "x-amz-delete-marker": "true", "x-amz-version-id": version }
    const storage = yield* serve(({ method }, reply) => {
      if (method === "DELETE") return reply.writeHead(204, marker).end()
      if (rules === undefined) return refuse(reply, 403, "AccessDenied")
      return reply.end(`<LifecycleConfiguration>${rules}</LifecycleConfiguration>`)
    })
    assert.lengthOf(
      yield* warningsOf(Effect.forEach(["files/a", "files/b"], storage.delete)),
      count
    )
  })
)

const markers =
  "<Rule><Status>Enabled</Status><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration></Rule>"

it.live.each([
  ["versions", ruleFor("shop/files/") + ruleFor("shop/backups/") + markers, /stay in shop.log/],
  ["delete markers", ruleFor("shop/"), /pile up in shop.log.*ExpiredObjectDeleteMarker/],
  ["nothing", ruleFor("shop/") + markers, /^$/]
] as const)("[FI12] the warning of a bucket that keeps %s of the log", ([, rules, warning]) =>
  Effect.gen(function* () {
    const storage = yield* serve(({ method }, reply) =>
      method === "DELETE"
        ? reply.writeHead(204, { "x-amz-delete-marker": "true", "x-amz-version-id": "v1" }).end()
        : reply.end(`<LifecycleConfiguration>${rules}</LifecycleConfiguration>`)
    )
    const deletes = Effect.forEach(["backups/a", "log/a"], storage.delete)
    assert.match((yield* warningsOf(deletes)).join(), warning)
  })
)

long(it.live)(
  "[SO3] [FI12] a real bucket with Object Lock stores, replaces and deletes",
  (context) => {
    skipOrFail(context, missingMinio)
    return Effect.gen(function* () {
      const { options } = yield* startMinio
      const [aws, Bucket] = [new AwsClient({ ...options, forcePathStyle: true }), "locked"]
      const lock = {
        ObjectLockEnabled: "Enabled",
        Rule: { DefaultRetention: { Mode: "COMPLIANCE", Days: 1 } }
      } as const
      yield* Effect.promise(() => aws.createBucket({ Bucket, ObjectLockEnabledForBucket: true }))
      yield* Effect.promise(() =>
        aws.putObjectLockConfiguration({ Bucket, ObjectLockConfiguration: lock })
      )
      const use = Effect.gen(function* () {
        const storage = yield* Storage
        for (const bytes of [Stream.make(Uint8Array.of(1)), large])
          yield* storage.put("files/a", bytes)
        yield* storage.delete("files/a")
        assert.isEmpty(yield* Stream.runCollect(storage.list("files")))
      }).pipe(Effect.provide(S3.layer({ ...options, bucket: Bucket, partBytes })), warningsOf)
      assert.match((yield* use).join(), /locked has versions.*lifecycle rule/)
      const rule = {
        Status: "Enabled",
        Filter: {},
        NoncurrentVersionExpiration: { NoncurrentDays: 7 }
      } as const
      yield* Effect.promise(() =>
        aws.putBucketLifecycleConfiguration({ Bucket, LifecycleConfiguration: { Rules: [rule] } })
      )
      assert.isEmpty(yield* use)
    })
  }
)

const warningsOf = <E, R>(effect: Effect.Effect<unknown, E, R>) =>
  Effect.suspend(() => {
    const logged: Array<string> = []
    const logger = Logger.make(({ message }) => logged.push(String(message)))
    return Effect.as(Effect.provide(effect, Logger.layer([logger])), logged)
  })

const refuse = (reply: ServerResponse, status: number, code: string, message = "no") =>
  reply.writeHead(status).end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`)

/** Answers the requests of a put as an empty bucket does. */
const accept = ({ method }: IncomingMessage, reply: ServerResponse) =>
  reply
    .writeHead(method === "HEAD" ? 404 : 200, { etag: "1" })
    .end(method === "POST" ? "<Result><UploadId>1</UploadId></Result>" : "")

const serve = Effect.fnUntraced(function* (
  answer: (request: IncomingMessage, reply: ServerResponse, body: Buffer) => unknown
) {
  const server = createServer(
    (request, reply) =>
      void buffer(request).then(
        (body) => answer(request, reply, body),
        () => {}
      )
  )
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const layer = S3.layer({ bucket: "test", prefix: "shop", endpoint, credentials, partBytes })
  return Context.get(yield* Layer.build(layer), Storage)
})
