/** Implements `Storage` on a bucket. The AWS client is an argument, since it is an optional package. */
import type { S3 } from "@aws-sdk/client-s3"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { Readable } from "node:stream"
import * as Options from "@distri/rpc/base/Options"
import { Storage, unlessSimulated } from "@distri/database/protocol/storage/Storage"
import {
  checkKey,
  isKey,
  isNotFound,
  type StorageError
} from "@distri/database/protocol/storage/StorageError"
import { countPassing } from "../process/passingBytes.ts"
import type { S3Options } from "./S3Options.ts"
import * as Requests from "./requests.ts"
import { type Target, upload } from "./upload.ts"
import * as Versions from "./versions.ts"

export const layer = (Client: typeof S3, options: S3Options): Layer.Layer<Storage> => {
  checkOptions(options)
  const real = Effect.map(Requests.make(Client, options), (requests) => make(requests, options))
  return Layer.effect(Storage, unlessSimulated(real))
}

const checkOptions = Options.checker<S3Options>("S3.layer", {
  bucket: (value) => /^[\w.-]+$/.test(String(value)) || `a name such as "shop"`,
  prefix: (value) =>
    !value || isKey(String(value).replace(/\/$/, "")) || `a path such as "shop/production"`,
  endpoint: (value) => /^https?:\/\//.test(String(value)) || "a URL with https:// or http://",
  region: Options.text,
  credentials: true,
  forcePathStyle: Options.boolean,
  timeout: Options.duration,
  partBytes: (value) => (Number.isInteger(value) && Number(value) >= 5 << 20) || "5 MiB or more"
})

const make = (requests: Requests.Requests, options: S3Options): Storage["Service"] => {
  const { client, send } = requests
  const { bucket: Bucket, partBytes, prefix } = options
  // Only here, since a test of a program has no bucket.
  if (!Bucket) throw new TypeError(`S3.layer needs a bucket: S3.layer({ bucket: "shop" })`)
  const root = prefix ? prefix.replace(/\/?$/, "/") : ""
  const targetOf = (key: string) => Effect.map(checkKey(key), () => ({ Bucket, Key: root + key }))
  const pagesOf = (folder: string) =>
    Stream.unwrap(Effect.map(targetOf(folder), (target) => listPages(requests, target)))
  // Without a prefix, with which MinIO would list none.
  const uploads = Stream.paginate({ Bucket }, (request) =>
    Effect.map(
      send((abort) => client.listMultipartUploads(request, abort)),
      ({
        IsTruncated,
        NextKeyMarker: KeyMarker,
        NextUploadIdMarker: UploadIdMarker,
        Uploads = []
      }) =>
        [
          Uploads,
          IsTruncated ? Option.some({ Bucket, KeyMarker, UploadIdMarker }) : Option.none()
        ] as const
    )
  )
  const isOurs = (key = "") =>
    ["files/", "backups/", "log/"].some((each) => key.startsWith(root + each))
  const checkVersions = Versions.makeCheck(requests, Bucket, root)
  return {
    put: (key, bytes) =>
      Effect.flatMap(targetOf(key), (target) =>
        upload(requests, target, bytes, partBytes ?? 8 << 20)
      ),
    get: (key, range) =>
      Stream.unwrap(Effect.map(targetOf(key), (target) => download(requests, target, range))),
    delete: (key) =>
      targetOf(key).pipe(
        Effect.flatMap((target) => send((abort) => client.deleteObject(target, abort))),
        Effect.flatMap((reply) => checkVersions(key, reply)),
        // Some servers report a missing object.
        Effect.catchIf(isNotFound, () => Effect.void)
      ),
    list: (folder) =>
      pagesOf(folder).pipe(
        Stream.flatMap(({ Contents = [] }) => Stream.fromArray(Contents)),
        Stream.map(({ Key, LastModified, Size }) => ({
          key: Key!.slice(root.length),
          size: Size!,
          modifiedMs: LastModified!.getTime()
        })),
        Stream.filter(({ key }) => isKey(key))
      ),
    listFolders: (folder) =>
      pagesOf(folder).pipe(
        Stream.flatMap(({ CommonPrefixes = [] }) => Stream.fromArray(CommonPrefixes)),
        Stream.map(({ Prefix }) => Prefix!.slice(root.length, -1)),
        Stream.filter(isKey)
      ),
    removeAbandoned: (beforeMs) =>
      Stream.runForEach(uploads, ({ Initiated, Key, UploadId }) =>
        isOurs(Key) && Number(Initiated) < beforeMs
          ? // Another node has come first, or the reply to the first try was lost.
            Requests.unless(
              "NoSuchUpload",
              send((abort) => client.abortMultipartUpload({ Bucket, Key, UploadId }, abort))
            ).pipe(Effect.asVoid)
          : Effect.void
      )
  }
}

const listPages = ({ client, send }: Requests.Requests, { Bucket, Key }: Target) =>
  Stream.paginate({ Bucket, Prefix: `${Key}/`, Delimiter: "/" }, (request) =>
    Effect.map(
      send((abort) => client.listObjectsV2(request, abort)),
      (page) => {
        const next = { ...request, ContinuationToken: page.NextContinuationToken }
        return [[page], page.IsTruncated ? Option.some(next) : Option.none()] as const
      }
    )
  )

/**
 * Goes on with a new request when a reply breaks off, as it does if its reader pauses for long. It fails
 * when two replies in a row have brought no byte.
 */
const download = (
  requests: Requests.Requests,
  target: Target & { readonly IfMatch?: string | undefined },
  range: { readonly start: number; readonly end: number } | undefined,
  isSecondTry = false
): Stream.Stream<Uint8Array, StorageError> =>
  Effect.gen(function* () {
    const { client, send, wait } = requests
    const request = { ...target, Range: range && `bytes=${range.start}-${range.end - 1}` }
    const { Body, ContentLength, ETag } = yield* send((abort) => client.getObject(request, abort))
    yield* Effect.addFinalizer(() => Effect.sync(() => (Body as Readable).destroy()))
    const chunks = (Body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]()
    const first = range?.start ?? 0
    const rest = { start: first, end: first + ContentLength! }
    const next = Effect.flatMap(
      wait(() => chunks.next()),
      ({ done, value }) => {
        if (done) return Cause.done()
        rest.start += value.length
        countPassing(value.length)
        return Effect.succeed(value)
      }
    )
    return Stream.catchTag(Stream.fromEffectRepeat(next), "StorageError", (error) => {
      if (rest.start === rest.end) return Stream.empty
      if (rest.start === first && !isSecondTry) return download(requests, target, range, true)
      return first < rest.start && rest.start < rest.end
        ? download(requests, { ...target, IfMatch: ETag }, rest)
        : Stream.fail(error)
    })
  }).pipe(Stream.unwrap)
