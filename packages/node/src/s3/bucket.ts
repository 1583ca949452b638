/** Implements `Storage` on a bucket. The AWS client is an argument, since it is an optional package. */
import type { DeleteObjectOutput, LifecycleRule, S3 } from "@aws-sdk/client-s3"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { Readable } from "node:stream"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Options from "@distri/rpc/base/Options"
import { Storage, unlessSimulated } from "@distri/database/protocol/storage/Storage"
import {
  checkKey,
  isKey,
  isNotFound,
  refused,
  type StorageError
} from "@distri/database/protocol/storage/StorageError"
import { countPassing } from "../process/passingBytes.ts"
import type { S3Options } from "./S3Options.ts"
import * as Requests from "./requests.ts"
import { unless } from "./requests.ts"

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
  const checkVersions = makeCheck(requests, Bucket, root)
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

/**
 * Tells the operator if a bucket with versions keeps every deleted object, or its delete marker, for ever (FI12).
 *
 * Distri deletes no version: they are there to survive a mistake of its own, and Object Lock would refuse it.
 *
 * Returns a function for the reply to each delete. It reads the rules at the first delete, and at the first in the log
 * archive, which not every cloud has. `root` is the prefix of all keys.
 */
const makeCheck = ({ client, wait }: Requests.Requests, Bucket: string, root: string) => {
  const checked = new Set<string>()
  let hasWarned = false
  return Effect.fnUntraced(function* (
    key: string,
    { DeleteMarker, VersionId }: DeleteObjectOutput
  ) {
    const isLog = key.startsWith("log/")
    const folders = isLog ? ["log/"] : ["files/", "backups/"]
    if (hasWarned || checked.has(folders[0]!) || !DeleteMarker) return
    checked.add(folders[0]!)
    const rules = yield* wait((abort) =>
      client.getBucketLifecycleConfiguration({ Bucket }, abort)
    ).pipe(
      Effect.map(({ Rules = [] }) => Rules),
      Effect.orElseSucceed(() => [])
    )
    const lacking = (expires: (rule: LifecycleRule) => unknown) =>
      folders
        .map((folder) => root + folder)
        .filter((folder) => !rules.some((rule) => covers(rule, folder) && expires(rule)))
        .join(" and ")
    // While versioning is suspended, the marker replaces the object.
    const versions = VersionId !== "null" && lacking((rule) => rule.NoncurrentVersionExpiration)
    // Only the log has so many markers that listings become slow.
    const markers = isLog && lacking((rule) => rule.Expiration?.ExpiredObjectDeleteMarker)
    if (!versions && !markers) return
    hasWarned = true
    const effect = versions
      ? `deleted objects stay in ${versions}, at their cost`
      : `delete markers pile up in ${markers}, and slow down continuous backup`
    yield* Effect.logWarning(
      `the bucket ${Bucket} has versions, so ${effect}; give the whole storage a lifecycle rule with NoncurrentVersionExpiration and ExpiredObjectDeleteMarker, and allow s3:GetLifecycleConfiguration, so that this node sees it`
    )
  })
}

const covers = ({ Filter, Prefix, Status }: LifecycleRule, folder: string) =>
  Status === "Enabled" &&
  // No object of Distri has a tag.
  Filter?.Tag === undefined &&
  !Filter?.And?.Tags?.length &&
  folder.startsWith(Filter?.Prefix ?? Filter?.And?.Prefix ?? Prefix ?? "")

export interface Target {
  readonly Bucket: string
  readonly Key: string
}

const partsMax = 10_000
const sendingMax = 2

/**
 * Puts a stream of unknown length into a bucket: with one request if it fits into a part, and otherwise as a
 * multipart upload. Two parts are sent while a third is filled, and their buffers are used again.
 */
const upload = Effect.fnUntraced(function* <E, R>(
  requests: Requests.Requests,
  target: Target,
  bytes: Stream.Stream<Uint8Array, E, R>,
  partBytes: number
) {
  let multipart: Effect.Success<ReturnType<typeof begin>> | undefined
  let part: Uint8Array = new Uint8Array()
  let size = 0
  const append = Effect.fnUntraced(function* (chunk: Uint8Array) {
    countPassing(chunk.length)
    for (let at = 0; at < chunk.length;) {
      if (size === partBytes) {
        multipart ??= yield* begin(requests, target)
        part = (yield* multipart.add(part)) ?? new Uint8Array(partBytes)
        size = 0
      }
      const piece = chunk.subarray(at, at + partBytes - size)
      // The first buffer grows, since most objects are small.
      if (size + piece.length > part.length)
        part = Buffer.concat([part], Math.min(partBytes, 4 * size + piece.length))
      part.set(piece, size)
      size += piece.length
      at += piece.length
    }
  })
  yield* Stream.runForEach(bytes, append)
  const Body = part.subarray(0, size)
  if (multipart !== undefined) return yield* Effect.andThen(multipart.add(Body), multipart.complete)
  const { client, sendBody } = requests
  yield* sendBody(Body, (body, abort) => client.putObject({ ...target, ...body }, abort))
}, Effect.scoped)

/** The upload is aborted unless its scope ends well. */
const begin = Effect.fnUntraced(function* (requests: Requests.Requests, target: Target) {
  const { client, send, sendBody, wait } = requests
  const { UploadId } = yield* send((abort) => client.createMultipartUpload(target, abort))
  const id = { ...target, UploadId }
  const cancel = Effect.ignore(wait((abort) => client.abortMultipartUpload(id, abort)))
  yield* Effect.addFinalizer((exit) => (Exit.isSuccess(exit) ? Effect.void : cancel))
  const Parts: Array<{ PartNumber: number; ETag?: string | undefined }> = []
  const sending: Array<Fiber.Fiber<Uint8Array, StorageError>> = []
  let size = 0
  return {
    /** Returns the buffer of an earlier part, if that is free again. */
    add: Effect.fnUntraced(function* (Body: Uint8Array) {
      if (Parts.length === partsMax)
        return yield* refused(`${target.Key} has too many parts; raise partBytes of S3.layer`)
      const free = sending.length < sendingMax ? undefined : yield* Fiber.join(sending.shift()!)
      const PartNumber = Parts.push({ PartNumber: Parts.length + 1 })
      size += Body.length
      const sent = sendBody(Body, (body, abort) =>
        client.uploadPart({ ...id, PartNumber, ...body }, abort)
      ).pipe(
        Effect.map(({ ETag }) => (Parts[PartNumber - 1]!.ETag = ETag)),
        Effect.as(Body)
      )
      sending.push(yield* Effect.forkScoped(sent))
      return free
    }),
    complete: Effect.gen(function* () {
      yield* Fiber.joinAll(sending)
      const request = { ...id, MultipartUpload: { Parts } }
      // S3 may take minutes to join many parts.
      const weight = Math.min(Parts.length, 60)
      const complete = send((abort) => client.completeMultipartUpload(request, abort), weight)
      yield* unlessStored(requests, target, size, complete)
    })
  }
})

/** If the reply to `complete` is lost, its repeat finds no upload. It has succeeded if a new object of `size` is there. */
const unlessStored = Effect.fnUntraced(function* (
  { client, send }: Requests.Requests,
  target: Target,
  size: number,
  complete: Effect.Effect<unknown, StorageError>
) {
  // The reply to a HEAD has no body, so a missing object has this code.
  const head = Effect.option(
    unless(
      "NotFound",
      send((abort) => client.headObject(target, abort))
    )
  )
  const before = yield* head
  const completed = yield* Effect.result(complete)
  if (completed._tag === "Success") return
  const after = Option.getOrUndefined(yield* head)
  const isNew = Option.isSome(before) && before.value?.ETag !== after?.ETag
  if (!isNew || after?.ContentLength !== size) return yield* completed.failure
})
