/**
 * Makes the payload of a service with `Service.file` from a form, or from a body that is the file itself. Reads
 * only up to the start of the file. The handler pulls the rest, so a slow handler slows the client (GW32).
 */
import { hold, Lease } from "@distri/rpc/codec/values/DecodeBudget"
import * as JsonCodec from "@distri/rpc/codec/json/JsonCodec"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { measureJson, plainJson } from "@distri/rpc/codec/values/ValueLimits"
import * as Files from "@distri/rpc/service/files"
import type { HttpRoute } from "@distri/rpc/service/HttpRoute"
import type * as Service from "@distri/rpc/service/Service"
import * as Array from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as Stream from "effect/Stream"
import { bytesType, type Exchange } from "../http/exchange.ts"
import { type FileHead, Form, orderHint } from "../http/form.ts"
import * as MediaType from "../http/mediaType.ts"
import { badRequest, Problem } from "../http/problem.ts"
import { requestTimedOut, requestTimeoutMs } from "../http/requestBody.ts"
import type { Operation } from "../http/route.ts"
import { textDecoder } from "../http/urlEncoded.ts"
import * as UrlFields from "../http/urlFields.ts"
import { emptyObject, invalidPayload, payloadDecoder, urlDecoder } from "./payload.ts"

/** `POST /call/NAME` has no parameters. */
const callPath: HttpRoute = { method: "POST", path: "", parameters: [] }

/** The fields of the payload besides the file. */
export const fieldsBesideFile = (service: Service.Any): UrlFields.Fields => {
  const { file, payload } = Parts.of(service)
  const all = file?.field === undefined ? [] : UrlFields.fieldsOf(payload)!
  return new Map([...all].filter(([name]) => name !== file?.field && name !== UrlFields.anyName))
}

interface Opened extends FileHead {
  /** Undefined if the body is the file itself. */
  readonly form?: Form["fields"]
  readonly bytes: Stream.Stream<Uint8Array, Problem>
}

export const uploadReceiver = (
  service: Service.Any,
  file: Parts.FileField,
  path = callPath,
  isForeign = false
) => {
  const fields = fieldsBesideFile(service)
  const decodeUrl = urlDecoder(service, path, fields, isForeign)
  const decode = payloadDecoder(service)
  const isDeclared = (name: string) => fields.has(name) || fields.has(UrlFields.rootOf(name))
  const tooLarge = new Problem(
    413,
    `the file is over the limit of ${file.bytesMax} bytes (bytesMax in the definition of ${service._tag})`,
    { code: "BodyTooLarge" }
  )

  const decodeFields = Effect.fnUntraced(function* (exchange: Exchange, opened: Opened) {
    const values = yield* Effect.fromResult(decodeUrl(exchange, opened.form))
    const nested = Object.entries(values).filter(([name]) => !UrlFields.fitsUrl(fields.get(name)!))
    if (nested.length > 0)
      yield* Effect.mapError(holdAll(nested.flatMap(([, value]) => value).map(String)), (issue) =>
        invalidPayload(service, issue)
      )
    for (const [name, value] of nested)
      values[name] = yield* Effect.mapError(alreadyHeld(parseNested(value)), (issue) =>
        invalidPayload(service, `${name} takes JSON: ${issue}`)
      )
    const head = { name: opened.name, type: opened.type }
    const isMissing = [...fields].some(
      ([name, ast]) => !(name in values || SchemaAST.isOptional(ast))
    )
    const hint = opened.form === undefined ? "send fields in the query string" : orderHint
    return yield* Effect.mapError(
      decode(emptyObject, file.field === undefined ? head : { ...values, [file.field]: head }),
      (problem) =>
        isMissing ? new Problem(400, `${problem.detail}; ${hint}`, problem.details) : problem
    )
  })

  return Effect.fnUntraced(function* (exchange: Exchange) {
    const type = exchange.header("content-type") ?? ""
    const isForm = /^multipart\/form-data/i.test(type)
    const othersMax = isForm ? exchange.body.bytesMax : 0
    if (Number(exchange.header("content-length")) > file.bytesMax + othersMax)
      return yield* Effect.fail(tooLarge)
    const opened = yield* isForm
      ? openForm(exchange, new Form(type, file.field, isDeclared))
      : openRaw(exchange, type)
    const payload = yield* exchange.body.decode(decodeFields(exchange, opened))
    return Files.join(
      file,
      payload,
      Files.limited(opened.bytes, file, () => tooLarge)
    )
  })
}

/** A lease holds one size, so the texts of a form are measured together (LI31). `jsonOf` reports one that is too deep. */
const holdAll = (texts: ReadonlyArray<string>) =>
  hold(
    texts.reduce((sum, { length }) => sum + length, 0),
    () => texts.reduce((sum, text) => sum + (Number(measureJson(text, plainJson)) || 0), 0)
  )

const alreadyHeld = <A, E>(decoder: Effect.Effect<A, E>) =>
  new Lease({ bytesMax: Infinity, heldBytes: 0 }).provide(decoder)

/** An object is JSON in a form. A list of them is one such text, or one for each item. */
const parseNested = (value: unknown) =>
  Array.isArray(value)
    ? Effect.map(Effect.forEach(value as Array<string>, JsonCodec.jsonOf), (items) =>
        items.length === 1 ? items.flat() : items
      )
    : JsonCodec.jsonOf(String(value))

const openForm = ({ body }: Exchange, form: Form): Effect.Effect<Opened, Problem> => {
  let hasEnded = false
  const readUntil = Effect.fnUntraced(function* (isReady: () => boolean) {
    while (form.problem === undefined && !hasEnded && !isReady()) {
      const chunk = yield* body.next()
      hasEnded = chunk === undefined
      if (chunk === undefined) form.end()
      else yield* body.hold(form.write(chunk)) ?? Effect.void
    }
    if (form.problem !== undefined) return yield* Effect.fail(form.problem)
  })
  const pull = Effect.flatMap(
    readUntil(() => form.chunks.length > 0),
    () => {
      const chunks = form.chunks.splice(0)
      return Array.isArrayNonEmpty(chunks) ? Effect.succeed(chunks) : Cause.done()
    }
  )
  return readUntil(() => form.file !== undefined).pipe(
    Effect.timeoutOrElse({
      duration: requestTimeoutMs,
      orElse: () => Effect.fail(requestTimedOut)
    }),
    Effect.map(() => ({
      ...form.file!,
      form: form.fields,
      bytes: Stream.fromPull(Effect.succeed(pull))
    }))
  )
}

const openRaw = Effect.fnUntraced(function* (
  exchange: Exchange,
  contentType: string
): Effect.fn.Return<Opened, Problem> {
  const next = Effect.suspend(() => exchange.body.next())
  const name = fileNameIn(exchange.header("content-disposition") ?? "")
  if (name === undefined) return yield* Effect.fail(nameNotText)
  const type = MediaType.normalize(contentType)
  // A page's form has this type by mistake, and `curl --data-binary` by default.
  const isUrlEncoded = type.startsWith("application/x-www-form-urlencoded")
  if (isUrlEncoded && exchange.header("accept")?.includes("text/html"))
    return yield* Effect.fail(formWithoutFile)
  const rest = Stream.fromEffectRepeat(
    Effect.flatMap(next, (chunk) => (chunk === undefined ? Cause.done() : Effect.succeed(chunk)))
  )
  if (name !== "" || type !== "") return { name, type: isUrlEncoded ? "" : type, bytes: rest }
  const first = yield* next
  if (first === undefined) return yield* Effect.fail(noFile)
  return { name, type, bytes: Stream.prepend(rest, [first]) }
})

const formWithoutFile = new Problem(
  415,
  'this form sends only the name of its file; give it enctype="multipart/form-data"'
)
const nameNotText = badRequest(
  "the file's name is not text in UTF-8; send it percent-encoded, as in filename*=UTF-8''caf%C3%A9.png"
)
const noFile = badRequest(
  "the request has no file; send a form (curl -F), or the file as the body, with its Content-Type"
)

const utf8 = textDecoder()

/** Reads `attachment; filename="NAME"`, and the percent-encoded `filename*` of RFC 8187. Undefined unless it is UTF-8. */
const fileNameIn = (header: string) => {
  const encoded = /filename\*=utf-8'[^']*'([^;\s]+)/i.exec(header)?.[1]
  if (encoded)
    return Result.getOrElse(
      Result.try(() => decodeURIComponent(encoded)),
      () => encoded
    )
  const [, quoted, plain = ""] = /filename=(?:"((?:\\.|[^"\\])*)"|([^;\s]+))/i.exec(header) ?? []
  // Any other backslash is that of a path on Windows.
  const name = quoted?.replaceAll('\\"', '"') ?? plain
  // Each character of a header is one byte.
  return utf8(Buffer.from(name, "latin1"))
}

/** For OpenAPI. The file is the last field, since generated clients keep the order. */
export const describeUpload = (
  service: Service.Any,
  { bytesMax, field = "file" }: Parts.FileField,
  { parameters } = callPath
): Pick<Operation, "body" | "otherBody"> => {
  const others = [...fieldsBesideFile(service)].filter(([name]) => !parameters.includes(name))
  const size = Number.isFinite(bytesMax) ? `At most ${bytesMax} bytes. ` : ""
  const schema = Schema.Struct({
    ...Object.fromEntries(others.map(([name, ast]) => [name, Schema.make<Schema.Top>(ast)])),
    [field]: Schema.String.annotate({ format: "binary", description: `${size}Send it last.` })
  })
  return {
    body: { type: "multipart/form-data", schema },
    otherBody: others.every(([, ast]) => SchemaAST.isOptional(ast))
      ? { type: bytesType }
      : undefined
  }
}
