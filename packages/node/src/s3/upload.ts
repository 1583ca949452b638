/**
 * Puts a stream of unknown length into a bucket: with one request if it fits into a part, and otherwise as a
 * multipart upload. Two parts are sent while a third is filled, and their buffers are used again.
 */
import { refused, type StorageError } from "@distri/database/protocol/storage/StorageError"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { countPassing } from "../process/passingBytes.ts"
import { type Requests, unless } from "./requests.ts"

export interface Target {
  readonly Bucket: string
  readonly Key: string
}

const partsMax = 10_000
const sendingMax = 2

export const upload = Effect.fnUntraced(function* <E, R>(
  requests: Requests,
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
const begin = Effect.fnUntraced(function* (requests: Requests, target: Target) {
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
  { client, send }: Requests,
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
