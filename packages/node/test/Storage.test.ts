import { S3 as AwsClient } from "@aws-sdk/client-s3"
import { Storage } from "@distri/core"
import { afterAll, assert, beforeAll, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { once } from "node:events"
import { readdirSync, utimesSync, writeFileSync } from "node:fs"
import { createServer, type RequestListener } from "node:http"
import type { AddressInfo } from "node:net"
import { credentials, missingMinio, startMinio } from "../../harness/minio.ts"
import { skipOrFail } from "../../harness/missingProgram.ts"
import { newFolder } from "../../harness/newFolder.ts"
import { long } from "../../harness/tags.ts"
import { tests } from "../../simulation/src/contract/StorageContract.ts"
import * as FolderStorage from "../src/FolderStorage.ts"
import { Environment } from "../src/machine.ts"
import { readForNode } from "../src/settings.ts"
import * as S3 from "../src/S3.ts"

beforeAll(() => void vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true"))
afterAll(() => void vi.unstubAllEnvs())

for (const { name, run } of tests) {
  it.live(`memory: ${name}`, () => Effect.provide(run, Storage.layerMemory))
  long(it.live)(`folder: ${name}`, () =>
    Effect.flatMap(newFolder, (folder) => Effect.provide(run, FolderStorage.layer(`${folder}/a`)))
  )
}

long(it.live)("[SO1] [SO2] [SO3] [SO9] a bucket of a real server keeps the contract", (context) => {
  skipOrFail(context, missingMinio)
  return Effect.gen(function* () {
    const { kill, options } = yield* startMinio
    for (const [at, { run }] of tests.entries())
      yield* Effect.provide(run, S3.layer({ ...options, prefix: at ? `cloud/${at}` : undefined }))

    const aws = new AwsClient({ ...options, forcePathStyle: true })
    const Bucket = options.bucket
    for (const Key of ["files/killed", "other/files/a"])
      yield* Effect.promise(() => aws.createMultipartUpload({ Bucket, Key }))
    const uploadsAfter = (beforeMs: number) =>
      Storage.use((storage) => storage.removeAbandoned!(beforeMs)).pipe(
        Effect.provide(S3.layer(options)),
        Effect.andThen(Effect.promise(() => aws.listMultipartUploads({ Bucket }))),
        Effect.map(({ Uploads = [] }) => Uploads.map(({ Key }) => Key))
      )
    assert.sameMembers(yield* uploadsAfter(1), ["files/killed", "other/files/a"])
    assert.sameMembers(yield* uploadsAfter(Infinity), ["other/files/a"])

    const wrong = { ...credentials, secretAccessKey: "mistyped" }
    assert.match(yield* failure({ ...options, bucket: "tset" }), /^Refused.*tset.*create it/)
    assert.match(yield* failure({ ...options, credentials: wrong }), /^Refused.*AWS_SECRET/)
    yield* kill
    assert.match(yield* failure(options), /^Unavailable.*ECONNREFUSED.*check its server/)
  })
})

long(it.live)("[SO3] a read outlasts a busy server, a silent one, and a reply that stalls", () =>
  Effect.gen(function* () {
    const replies: Array<RequestListener> = [
      (_, reply) => reply.writeHead(503).end("<Error><Code>SlowDown</Code></Error>"),
      () => {},
      (_, reply) => reply.writeHead(200, { "content-length": 15, etag: "v1" }).write("to "),
      ({ headers }, reply) => reply.writeHead(206).end(`${headers["if-match"]}${headers.range}`)
    ]
    const server = createServer((request, reply) => replies.shift()!(request, reply))
    yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
    yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const text = yield* Storage.use(({ get }) => Stream.mkString(Stream.decodeText(get("a")))).pipe(
      Effect.provide(S3.layer({ bucket: "test", endpoint, credentials, timeout: 2500 }))
    )
    assert.strictEqual(text, "to v1bytes=3-14")
  })
)

it.live("[SO9] a folder keeps nothing of a failed put, and only for a time of a killed one", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    const storage = yield* Effect.provide(Storage, FolderStorage.layer(folder))
    yield* Effect.flip(storage.put("a", Stream.fail("broken")))
    for (const name of ["old", "new"]) writeFileSync(`${folder}/.partial/${name}`, "")
    utimesSync(`${folder}/.partial/old`, 1, 1)
    yield* storage.removeAbandoned!(2000)
    assert.deepStrictEqual(readdirSync(`${folder}/.partial`), ["new"])
  })
)

it.live("[CB7] a folder loses the empty hours of the log archive, once they are old", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    const storage = yield* Effect.provide(Storage, FolderStorage.layer(folder))
    for (const hour of "123") yield* storage.put(`log/a/${hour}/b`, Stream.empty)
    for (const hour of "13") yield* storage.delete(`log/a/${hour}/b`)
    for (const hour of "12") utimesSync(`${folder}/log/a/${hour}`, 1, 1)
    yield* storage.removeAbandoned!(2000)
    assert.sameMembers(readdirSync(`${folder}/log/a`), ["2", "3"])
  })
)

it.live.each([
  ["s3:/shop", "s3://BUCKET"],
  ["http://127.0.0.1/shop", "AWS_ENDPOINT_URL"],
  ["s3://shop/a b", "a path such as"],
  ["./data/storage", "outside DISTRI_DATA"]
] as const)("a wrong DISTRI_STORAGE is refused: %s", ([DISTRI_STORAGE, cure]) =>
  Effect.flip(readForNode).pipe(
    Effect.provideService(Environment, { DISTRI_STORAGE, DISTRI_DATA: "data" }),
    Effect.map(({ issue }) => assert.include(issue, cure))
  )
)

const failure = (options: S3.S3Options) =>
  Effect.flip(Storage.use(({ put }) => put("a", Stream.empty))).pipe(
    Effect.provide(S3.layer(options)),
    Effect.map(({ issue, reason }) => `${reason}: ${issue}`)
  )
