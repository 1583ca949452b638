/**
 * Decodes requests and encodes replies for database calls by bytes (`Client.sendData`). The data is JSON, and
 * the first parameter is usually the collection. Decoders fail with a message for the caller.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { UserOperation } from "@distri/store/command/Command"
import { isObject } from "@distri/store/value/Compare"
import * as Json from "@distri/store/value/Json"
import type { Fields, Value } from "@distri/store/value/Value"
import { Consistency, type Found, type Page } from "./Documents.ts"
import { jsonOf, decodeUtf8 } from "@distri/rpc/codec/json/JsonCodec"

/** Parses JSON bytes into a database value. */
const parseValue = (data: Uint8Array): Effect.Effect<Value, string> =>
  decodeUtf8(data).pipe(
    Effect.flatMap(jsonOf),
    Effect.flatMap((json) => {
      const parsed = Json.fromJson(json)
      if (parsed._tag !== "Value")
        return Effect.fail(parsed.path === "" ? parsed.issue : `${parsed.path}: ${parsed.issue}`)
      return hasEscapedName(parsed.value)
        ? Effect.fail(
            "a field name has a quote, a backslash or a control character; use the typed API for such names"
          )
        : Effect.succeed(parsed.value)
    })
  )

/**
 * V8 can misread a field name that contains an escape, depending on what it parsed before
 * (nodejs/node#63785). All such names are rejected, so that a wrong name is never stored.
 */
const hasEscapedName = (parsed: Value): boolean => {
  if (Array.isArray(parsed)) return parsed.some(hasEscapedName)
  return (
    isObject(parsed) &&
    Object.entries(parsed).some(([name, member]) => needsEscape(name) || hasEscapedName(member))
  )
}

const needsEscape = (name: string) => JSON.stringify(name).length > name.length + 2

const parseObject = (data: Uint8Array): Effect.Effect<Fields, string> =>
  Effect.flatMap(parseValue(data), (parsed) =>
    isObject(parsed) ? Effect.succeed(parsed) : Effect.fail("the data is not a JSON object")
  )

const collectionParam = ([collection = ""]: ReadonlyArray<string>) =>
  collection === ""
    ? Effect.fail("the first parameter is the name of the collection; it is missing")
    : Effect.succeed(collection)

/** Decodes a request into `{collection, [field]: data}`. As `never`, the result fits any payload type. */
export const decodeCollectionAnd =
  <const Field extends string>(field: Field) =>
  (data: Uint8Array, params: ReadonlyArray<string>) =>
    Effect.map(
      Effect.all([collectionParam(params), parseObject(data)]),
      ([collection, parsed]) => ({ collection, [field]: parsed }) as never
    )

/** Parses a name or an id, quoted as JSON or bare. Strips the trailing newline that `echo` adds. */
const parseName = (text: string): Effect.Effect<string> =>
  Schema.decodeEffect(Schema.fromJsonString(Schema.String))(text).pipe(
    // Input that is not a JSON string is the name itself.
    Effect.orElseSucceed(() => {
      const trimmed = text.trimEnd()
      const trailingWhitespace = text.slice(trimmed.length)
      return /[\r\n]/.test(trailingWhitespace) ? trimmed : text
    })
  )

const parseCollection = (text: string) =>
  Effect.map(parseName(text.trim()), (collection) => ({ collection }))

/** Decodes a request whose data is the name of a collection. */
export const decodeCollectionName = (data: Uint8Array) =>
  Effect.flatMap(decodeUtf8(data), parseCollection)

const CreateRequest = Schema.Struct({
  name: Schema.String,
  indexes: Schema.optionalKey(
    Schema.Array(
      Schema.Struct({
        name: Schema.String,
        keys: Schema.Array(Schema.String),
        unique: Schema.optionalKey(Schema.Boolean)
      })
    )
  ),
  expires: Schema.optionalKey(Schema.String),
  documentsMax: Schema.optionalKey(Schema.Natural),
  bytesMax: Schema.optionalKey(Schema.Natural)
})

// A misspelled option must fail instead of being ignored.
const rejectExcess = { onExcessProperty: "error" } as const

const decodeCreateRequest = Schema.decodeUnknownEffect(CreateRequest, rejectExcess)

/** Decodes `CreateCollection`: a name, or an object with the name and the options. */
export const decodeCreate = (data: Uint8Array) =>
  Effect.flatMap(decodeUtf8(data), (text) =>
    text.trimStart().startsWith("{")
      ? Effect.flatMap(jsonOf(text), (json) =>
          Effect.mapBoth(decodeCreateRequest(json), {
            onSuccess: ({ name, ...options }) => ({ collection: name, ...options }),
            onFailure: ({ message }) => message
          })
        )
      : parseCollection(text)
  )

/** Returns a decoder that parses JSON, including `$date` and `$bytes`, and validates it against `schema`. */
export const decodeAs = <A>(schema: Schema.Codec<A, unknown>) => {
  const decode = Schema.decodeUnknownEffect(schema, rejectExcess)
  return (data: Uint8Array): Effect.Effect<A, string> =>
    Effect.flatMap(parseValue(data), (parsed) =>
      Effect.mapError(decode(parsed), ({ message }) => message)
    )
}

const decodeOperation = decodeAs(UserOperation)

export const decodeExecute = (data: Uint8Array) =>
  Effect.map(decodeOperation(data), (operation) => ({ operation }))

/** The operation behind the `UpdateDocument` service: replaces the document of this `_id`, or adds it. */
export const upsertOperation = (collection: string, document: Fields): UserOperation => {
  const { _id } = document
  return {
    _tag: "UpdateDocument",
    collection,
    // The store refuses the empty id, so a missing or non-string `_id` fails there.
    id: typeof _id === "string" ? _id : "",
    replace: document,
    upsert: true
  }
}

const decodeConsistency = Schema.decodeUnknownEffect(Consistency)

const parseConsistency = (text: string) =>
  text === ""
    ? Effect.succeed({})
    : Effect.mapBoth(decodeConsistency(text), {
        onSuccess: (consistency) => ({ consistency }),
        onFailure: ({ message }) => message
      })

/** Decodes `GetDocument`. Parameters: collection, id, consistency. The id may be the data instead. */
export const decodeGet = (data: Uint8Array, params: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const [, idParam = "", consistency = ""] = params
    const collection = yield* collectionParam(params)
    const id = idParam === "" ? yield* Effect.flatMap(decodeUtf8(data), parseName) : idParam
    if (id === "")
      return yield* Effect.fail("the second parameter, or the data, is the id; it is missing")
    if (idParam !== "" && data.length > 0)
      return yield* Effect.fail("pass the id as a parameter or as the data, not both")
    return { collection, id, ...(yield* parseConsistency(consistency)) }
  })

const encodeJson = (value: unknown) =>
  Effect.sync(() => new TextEncoder().encode(JSON.stringify(value)))

/** Encodes `{document, rev}`, or `{}` if no document was found. */
export const encodeFound = ({ found }: { readonly found?: Found }) =>
  encodeJson(found === undefined ? {} : { document: Json.toJson(found.document), rev: found.rev })

/**
 * Decodes `ReadCollection`. Parameters: collection, limit, cursor, consistency. The data is a filter or
 * empty.
 */
export const decodeRead = (data: Uint8Array, params: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const [, limit = "", cursor = "", consistency = ""] = params
    const collection = yield* collectionParam(params)
    const filter = data.length === 0 ? {} : { filter: yield* parseObject(data) }
    if (limit !== "" && !(Number(limit) >= 1 && Number(limit) <= 1000))
      return yield* Effect.fail(`the limit must be a number from 1 to 1,000, not "${limit}"`)
    return {
      query: { collection, ...filter },
      ...(limit !== "" && { limit: Math.floor(Number(limit)) }),
      ...(cursor !== "" && { cursor }),
      ...(yield* parseConsistency(consistency))
    }
  })

/** Encodes `{documents, next?, total?, version}`. This reply has no revisions. */
export const encodePage = ({ found, next, total, version }: Page) =>
  encodeJson({
    documents: found.map(({ document }) => Json.toJson(document)),
    next,
    total,
    version
  })

/** Decodes a request whose only parameter is the collection. The data has its other fields, or is empty. */
export const decodeCollectionRequest = <A>(schema: Schema.Codec<A, unknown>) => {
  const decode = Schema.decodeUnknownEffect(schema, rejectExcess)
  return Effect.fnUntraced(function* (data: Uint8Array, params: ReadonlyArray<string>) {
    const collection = yield* collectionParam(params)
    const fields = data.length === 0 ? {} : yield* parseObject(data)
    if (params.length > 1 || "collection" in fields)
      return yield* Effect.fail(
        "pass the collection as the only parameter, and the rest as the data"
      )
    return yield* Effect.mapError(decode({ ...fields, collection }), ({ message }) => message)
  })
}

/** Encodes a reply that may contain dates and bytes. */
export const encodeReply = (reply: Fields) => encodeJson(Json.toJson(reply))
