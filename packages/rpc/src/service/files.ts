/**
 * A file in a call. In a payload, its name and type travel with the other fields, and its bytes are the call's
 * input stream. `Service.ts` exports the public names.
 */
import * as Effect from "effect/Effect"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Options from "../base/Options.ts"
import { BodyTooLarge } from "../request/RpcError.ts"
import { InvalidPayload } from "../request/InvalidPayload.ts"
import { fileAnnotation, fileHead, type FileField } from "../codec/values/Parts.ts"

/** A file as a handler gets it. @category models */
export interface StreamedFile<E = never, R = never> {
  /** As the sender chose it, without folders and control characters. It may be empty. */
  readonly name: string
  /** As the sender claims it, such as `image/png`. `application/octet-stream` if it names none. */
  readonly type: string
  readonly bytes: Stream.Stream<Uint8Array, E, R>
}

/** What is used of a `File` or `Blob`. */
export interface BlobLike {
  readonly name?: string
  readonly type: string
  readonly size: number
  slice(start: number, end: number): { arrayBuffer(): Promise<ArrayBuffer> }
}

/** A file, unless `P` has further fields. */
export type OnlyFile<P> = keyof P extends keyof StreamedFile ? StreamedFile : never

const checkOptions = /* @__PURE__ */ Options.checker<{ readonly bytesMax?: number }>(
  "Service.file",
  { bytesMax: Options.positive },
  { synonyms: { maxBytes: "bytesMax", maxSize: "bytesMax", limit: "bytesMax" } }
)

/**
 * Declares an uploaded file, as the `payload` or as one field of a `Schema.Struct` payload. The handler gets a
 * `StreamedFile`, which behaves like an `input`. A caller passes one too, or a `File`. A gateway takes it from a
 * form, or from the body of the request.
 *
 * - `bytesMax`: a larger file fails the call with `BodyTooLarge`. Default 100 MiB.
 *
 * @category constructors
 */
export const file = (options?: { readonly bytesMax?: number }): Schema.Codec<StreamedFile> => {
  checkOptions(options)
  return fileOf(Schema.Uint8Array, options?.bytesMax ?? 100 * 1024 * 1024)
}

export const fileOf = (
  chunk: typeof Schema.Uint8Array,
  bytesMax: number
): Schema.Codec<StreamedFile> => {
  const bytes = RpcSchema.Stream(chunk, Schema.Never)
  return Schema.Struct({ ...fileHead, bytes }).annotate({ [fileAnnotation]: bytesMax })
}

/**
 * The items of a service that returns a file: first `{ type, name }`, then its bytes. A gateway makes the
 * headers of its response from the first.
 *
 * @category schemas
 */
export const FilePart = Schema.Union([
  Schema.Uint8Array,
  Schema.Struct({ type: Schema.String, name: Schema.optional(Schema.String) })
]).annotate({ identifier: "distri/FilePart" })

/** The last segment of a path of any system, without the characters that would disguise it. */
export const baseName = (path: string): string =>
  path
    .slice(Math.max(path.lastIndexOf("/"), path.lastIndexOf("\\")) + 1)
    .replaceAll(/[\p{Cc}\p{Cs}\p{Bidi_Control}]/gu, "")
    .replace(/^\.\.?$/, "")

/** Puts `bytes` into a payload that has only the name and the type of its file. */
export const join = <E>(
  { field }: FileField,
  payload: unknown,
  bytes: Stream.Stream<Uint8Array, E>
): unknown => {
  const fields = Object(payload)
  const { name, type } = field === undefined ? fields : fields[field]
  const whole = { name: baseName(name), type: type || "application/octet-stream", bytes }
  return field === undefined ? whole : { ...fields, [field]: whole }
}

/** The reverse of `join`, for the payload of a caller. */
export const split = (
  service: string,
  { bytesMax: maxBytes, field }: FileField,
  payload: unknown
): Effect.Effect<
  { readonly fields: unknown; readonly input: Stream.Stream<Uint8Array, unknown, unknown> },
  InvalidPayload | BodyTooLarge
> => {
  const given = Object(field === undefined ? payload : Object(payload)[field])
  const invalid = (issue: string) => new InvalidPayload({ service, issue })
  const isStream = Stream.isStream(given.bytes)
  if (!isStream && typeof given.arrayBuffer !== "function")
    return Effect.fail(
      invalid(`${field ?? "it"} has to be a File, or { name, type, bytes } with a Stream of bytes`)
    )
  if (given.size > maxBytes) return Effect.fail(new BodyTooLarge({ bytes: given.size, maxBytes }))
  const head = { name: given.name ?? "", type: given.type ?? "" }
  return Effect.succeed({
    fields: field === undefined ? head : { ...Object(payload), [field]: head },
    input: isStream
      ? Stream.flattenIterable(Stream.map(given.bytes as StreamedFile["bytes"], slices))
      : readBlob(given, (error) => invalid(`its file cannot be read: ${error}`))
  })
}

/** Well below the limit of an item, and that of a WebSocket's frame. */
const sliceBytes = 256 * 1024

export function* slices(chunk: Uint8Array): Generator<Uint8Array, void, void> {
  // The codec reports a chunk of another type.
  if (!(chunk?.length > sliceBytes)) return yield chunk
  for (let at = 0; at < chunk.length; at += sliceBytes) yield chunk.subarray(at, at + sliceBytes)
}

const readBlob = <E>(blob: BlobLike, onError: (error: unknown) => E) =>
  blob.size === 0
    ? Stream.empty
    : Stream.mapEffect(Stream.range(0, Math.ceil(blob.size / sliceBytes) - 1), (index) =>
        Effect.tryPromise({
          try: () => blob.slice(index * sliceBytes, (index + 1) * sliceBytes).arrayBuffer(),
          catch: onError
        }).pipe(Effect.map((buffer) => new Uint8Array(buffer)))
      )

/** Fails in place of the chunk that exceeds `bytesMax`. */
export const limited = <E, E2>(
  bytes: Stream.Stream<Uint8Array, E>,
  { bytesMax }: FileField,
  onExcess: (error: BodyTooLarge) => E2
): Stream.Stream<Uint8Array, E | E2> => {
  let total = 0
  return Stream.tap(bytes, ({ length }) =>
    (total += length) > bytesMax
      ? Effect.fail(onExcess(new BodyTooLarge({ bytes: total, maxBytes: bytesMax })))
      : Effect.void
  )
}
