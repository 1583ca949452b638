/** `distri call`: calls a service by name, or follows a query. */
import {
  type CallError,
  Client,
  Query,
  type SendOptions,
  type StreamError,
  User
} from "@distri/core"
import { NoteCallAs } from "@distri/features/admin/services/AccessServices"
import { borrowUser } from "@distri/core/operator/borrowUser"
import { decodeUtf8, jsonOf } from "@distri/rpc/codec/json/JsonCodec"
import { kindOfDenial } from "@distri/rpc/request/denial"
import { streamKindOf } from "@distri/rpc/codec/values/Parts"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Result from "effect/Result"
import * as RpcClient from "effect/rpc/RpcClient"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { isUtf8 } from "node:buffer"
import { atNode, hasClientKey, withClient } from "./terminal/Connection.ts"
import { escapeControls } from "./values/escapeControls.ts"
import * as Files from "./terminal/Files.ts"
import {
  argument,
  booleanFlag,
  durationFlag,
  optionalArgument,
  optionalFlag,
  repeatableFlag,
  textFlag
} from "./terminal/Flags.ts"
import { stringify } from "./values/extendedJson.ts"
import { decode } from "./formats/text.ts"
import { describe, JsonFlag, note, notFound, formatBytes } from "./terminal/Output.ts"
import { StandardStreams, type UserError, failCommand } from "./terminal/Program.ts"

const dataMaxMiB = 256

/** Any user. The node checks it against the schema of the service. */
const AnyUser = Schema.StructWithRest(Schema.Struct({ id: Schema.String }), [
  Schema.Record(Schema.String, Schema.Json)
])
class Caller extends User.make("Caller", AnyUser) {}

const flags = {
  service: argument("SERVICE", "The service name, as listed by distri services"),
  data: optionalArgument("DATA", "JSON or bytes: the data itself, @FILE, or - for standard input"),
  params: repeatableFlag("param", "TEXT", "A parameter, such as the collection of AddDocument"),
  as: textFlag(
    "as",
    "USER",
    "Calls as the account with this id or email address. The call is logged"
  ),
  user: textFlag("user", "JSON", "The user to call as, for a program without accounts"),
  headers: repeatableFlag("header", "NAME:VALUE", "A header for the service's middleware"),
  live: booleanFlag(
    "live",
    "Subscribes to a live query, and prints its result whenever it changes"
  ),
  streamMode: optionalFlag(
    Flag.Literals("stream", ["lines", "bytes"]),
    "For a service with streaming input: sends each non-blank line of DATA as an item, or sends DATA in chunks of bytes"
  ),
  node: textFlag("node", "NODE", "Calls this node only"),
  timeout: optionalFlag(
    durationFlag("timeout"),
    "The timeout for the result, or for the next stream item. Default 30s"
  ),
  idempotencyKey: textFlag(
    "idempotency-key",
    "KEY",
    "Applies the database writes only once, even if the call is repeated"
  )
}

export const call = Command.make(
  "call",
  flags,
  Effect.fnUntraced(function* (given) {
    const { data = "", idempotencyKey, live, node, params, service, streamMode, timeout } = given
    if (idempotencyKey === "")
      return yield* failCommand(
        "--idempotency-key is empty, so repeated calls would all take effect"
      )
    if (given.as !== undefined && given.user !== undefined)
      return yield* failCommand("--as and --user both name the user; leave one out")
    const named = given.user === undefined ? undefined : yield* parseUser(given.user)
    const findUser = given.as === undefined ? noted(service, named) : borrow(service, given.as)
    const headers = yield* parseHeaders(given.headers)
    const withHeaders = headers.length > 0 ? RpcClient.withHeaders(headers) : identity
    const chunks = Files.readArgument(data)
    if (live) {
      if (params.length > 0 || (streamMode ?? node ?? timeout ?? idempotencyKey) !== undefined)
        return yield* failCommand(
          "--live takes only DATA, --as, --user and --header; leave out the other flags"
        )
      const payload = yield* Files.readAll(chunks, dataMaxMiB)
      return yield* withHeaders(follow(service, payload, yield* findUser))
    }
    const options = {
      ...(yield* atNode(node)),
      ...(timeout && { timeout }),
      ...(idempotencyKey && { idempotencyKey })
    }
    const body =
      streamMode === undefined
        ? yield* Files.readAll(chunks, dataMaxMiB)
        : streamMode === "lines"
          ? linesOf(chunks)
          : chunks
    yield* withHeaders(send(service, body, params, { ...options, user: yield* findUser }))
  }, Effect.scoped)
).pipe(
  describe(
    "Calls a service, and prints its result. Data and result are JSON, or bytes for a binary service. A stream of JSON items is printed one per line",
    `distri call Shout '"hello"'`,
    "distri call Thumbnail @photo.jpg > small.jpg",
    "seq 100 | distri call Sum - --stream lines",
    "distri call MyOrders --as ada@example.com",
    `distri call Feed '{"room":"red"}' --user '{"id":"ada"}' --live`
  ),
  withClient
)

/** `jsonOf` rejects an integer that would be rounded, and so become the id of something else. */
const parseUser = Effect.fnUntraced(function* (text: string) {
  const advice = `write a JSON object with an id, such as '{"id":"ada"}'`
  const json = yield* jsonOf(text).pipe(
    Effect.catch((issue) => failCommand(`--user: ${issue}; ${advice}`))
  )
  return Schema.is(AnyUser)(json) ? json : yield* failCommand(`--user: ${advice}`)
})

const borrow = (service: string, user: string) =>
  Client.use((client) => borrowUser(client, user, service)).pipe(
    Effect.map((json) => json as typeof AnyUser.Type),
    Effect.catchTag("ServiceNotFound", () =>
      failCommand(
        `this program has no accounts, so --as finds nobody; give the user as JSON, as in --user '{"id":"ada"}'`
      )
    )
  )

/** Has a node log the call (DA43). The holder of a client key is no operator, and vouches like any program. */
const noted = Effect.fnUntraced(function* (service: string, user?: typeof AnyUser.Type) {
  if (user === undefined || (yield* hasClientKey)) return user
  yield* (yield* Client).call(NoteCallAs, { service, user: user.id })
  return user
})

const parseHeaders = Effect.fnUntraced(function* (texts: ReadonlyArray<string>) {
  const headers = new Map<string, string>()
  for (const text of texts) {
    const [, name, value] = /^([^\s:]+):(.*)$/.exec(text) ?? []
    if (name === undefined)
      return yield* failCommand(
        `"${text}" is not a header; write it like --header "x-tenant: acme"`
      )
    if (headers.has(name.toLowerCase()))
      return yield* failCommand(`the header ${name} is given twice; join its values with a comma`)
    headers.set(name.toLowerCase(), value!.trim())
  }
  return [...headers]
})

const send = Effect.fnUntraced(function* (
  service: string,
  body: Uint8Array | Files.Bytes,
  params: ReadonlyArray<string>,
  options: SendOptions
) {
  const { sendDataWithParams, streamData } = yield* Client
  // The branches look alike, but select different overloads.
  const callForOneReply: Effect.Effect<Uint8Array, StreamError | UserError> =
    body instanceof Uint8Array
      ? sendDataWithParams(body, service, params, options)
      : sendDataWithParams(body, service, params, options)
  const hasInputStream = !(body instanceof Uint8Array)
  const kindWithOutputStream = streamKindOf(hasInputStream, /* hasOutput */ true)
  // If the call and the service differ in their streams, the node rejects the call before it runs, with a
  // `VersionMismatch` about "the kind". `theirs` is the service's kind.
  yield* Effect.flatMap(callForOneReply, (reply) => printReply(reply, { isItem: false })).pipe(
    // The call lacked only the output stream, so it is repeated with one. No input stream was read yet.
    Effect.catchIf(
      (error) => error._tag === "VersionMismatch" && error.theirs === kindWithOutputStream,
      () =>
        Stream.runForEach(streamData(body, service, { ...options, params }), (item) =>
          printReply(item, { isItem: true })
        )
    ),
    Effect.catchTag("ServiceNotFound", ({ offered }) => notFound("service", service, offered)),
    Effect.catchIf(lacksUser, () => askForUser(service)),
    Effect.catchIf(
      (error) => error._tag === "VersionMismatch" && error.what.startsWith("the kind"),
      () =>
        failCommand(
          hasInputStream
            ? `${service} takes no stream; leave out --stream`
            : `${service} takes a stream; add --stream lines or --stream bytes`
        )
    )
  )
})

/** Payloads and results of live queries are JSON on the wire, so a query of any JSON stands for the real one. */
const follow = Effect.fnUntraced(function* (
  service: string,
  data: Uint8Array,
  user: typeof AnyUser.Type | undefined
) {
  const payload = yield* decodeUtf8(data).pipe(
    Effect.flatMap((text) => jsonOf(text.trim() || "null")),
    Effect.catch((issue) =>
      failCommand(`the payload of a query is JSON, such as '"text"' or '{"room":"red"}'; ${issue}`)
    )
  )
  const query = Query.make(service, { payload: Schema.Json, success: Schema.Json, user: Caller })
  const print = Stream.runForEach(
    (yield* Client).live(query, payload as Schema.Json),
    ({ value }) => Files.toStdout(`${escapeControls(JSON.stringify(value))}\n`)
  )
  yield* (user === undefined ? print : Caller.as(user)(print)).pipe(
    Effect.catchIf(lacksUser, () => askForUser(service)),
    Effect.catchTag("ServiceNotFound", () =>
      failCommand(`no node has a query ${service}; distri services lists the kind of each service`)
    )
  )
})

const lacksUser = (error: CallError | StreamError | UserError): boolean =>
  error._tag === "NotAuthorized" && kindOfDenial(error.reason) === "NoUser"

const askForUser = (service: string) =>
  failCommand(
    `${service} needs a user; add one, as in --user '{"id":"ada"}', or name an account with --as ID_OR_EMAIL`
  )

const linesOf = (chunks: Files.Bytes): Files.Bytes =>
  decode(chunks).pipe(
    Stream.splitLines,
    Stream.filter((line) => line.trim() !== ""),
    Stream.map((line) => Buffer.from(line))
  )

/**
 * With `--json`, prints one line: the reply if it is a line of JSON, `null` if it is empty, or else its bytes
 * as Extended JSON. Without it, a terminal gets text only, and a pipe gets the raw bytes, with a newline
 * after each JSON item of a stream.
 */
const printReply = Effect.fnUntraced(function* (
  reply: Uint8Array,
  { isItem }: { isItem: boolean }
) {
  const { stdout } = yield* StandardStreams
  const text = isUtf8(reply) ? Buffer.from(reply).toString() : undefined
  const isJsonLine =
    text !== undefined &&
    !text.includes("\n") &&
    Result.isSuccess(Result.try(() => JSON.parse(text)))
  if (yield* JsonFlag)
    return yield* Files.toStdout(`${isJsonLine ? text : stringify(text === "" ? null : reply)}\n`)
  if (!stdout.isTTY) return yield* Files.toStdout(isJsonLine && isItem ? `${text}\n` : reply)
  yield* text === undefined
    ? note(`${formatBytes(reply.length)} of binary data; to keep it, redirect the output to a file`)
    : Files.toStdout(`${text}\n`)
})
