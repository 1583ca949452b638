/** `distri services` and `call`: list the services of a cloud, and call one by name. */
import { Client, type StreamError } from "@distri/core"
import { isBuiltIn } from "@distri/core/cloud/PublicServices"
import { streamKindOf } from "@distri/core/rpc/codec/Parts"
import * as Arr from "effect/Array"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { isUtf8 } from "node:buffer"
import { atNode, discoverViews, withClient } from "./Connection.ts"
import * as Files from "./Files.ts"
import {
  argument,
  booleanFlag,
  durationFlag,
  optionalArgument,
  optionalFlag,
  repeatableFlag,
  textFlag
} from "./Flags.ts"
import { stringify } from "./formats/extendedJson.ts"
import { decode } from "./formats/text.ts"
import { describe, JsonFlag, note, notFound, reportAll, formatBytes } from "./Output.ts"
import { StandardStreams, type UserError, failCommand } from "./Program.ts"

export const services = Command.make(
  "services",
  { all: booleanFlag("all", "Includes the built-in services") },
  Effect.fnUntraced(function* ({ all }) {
    const upNodes = (yield* discoverViews).filter(({ status }) => status === "up")
    const offers = upNodes
      .flatMap(({ info }) => info.services.map((service) => ({ ...service, node: info.node })))
      .filter(({ name }) => all || !isBuiltIn(name))
      .toSorted((a, b) => a.name.localeCompare(b.name) || a.node.localeCompare(b.node))
    const groups = Object.values(
      Arr.groupBy(offers, (offer): string => `${offer.name} ${offer.fingerprint}`)
    )
    if (groups.length === 0) yield* note("only built-in services are offered; --all lists them")
    const rows = groups.map((group) => {
      const [{ fingerprint, name, repeat }] = group
      return { name, repeat, fingerprint, nodes: group.map(({ node }) => node) }
    })
    yield* reportAll(rows, {
      SERVICE: ({ name }) => name,
      REPEAT: ({ repeat }) => repeat,
      SCHEMA: ({ fingerprint }) => fingerprint,
      NODES: ({ nodes }) => (nodes.length === upNodes.length ? "all" : nodes.join(", "))
    })
  })
).pipe(
  describe(
    "Lists the services that you may call. A service has several rows while nodes differ in its schema",
    "distri services --all"
  ),
  withClient
)

const dataMaxMiB = 256

export const call = Command.make(
  "call",
  {
    service: argument("SERVICE", "A name, as distri services lists it"),
    data: optionalArgument(
      "DATA",
      "JSON or bytes: the data itself, @FILE, or - for standard input"
    ),
    params: repeatableFlag("param", "TEXT", "A parameter, such as the collection of AddDocument"),
    streamMode: optionalFlag(
      Flag.Literals("stream", ["lines", "bytes"]),
      "For a service that takes a stream: sends each line of DATA as an item, or its bytes in chunks"
    ),
    node: textFlag("node", "NODE", "Calls this node only"),
    timeout: optionalFlag(
      durationFlag("timeout"),
      "How long to wait for the result, or the next item. Default 30s"
    ),
    idempotencyKey: textFlag(
      "idempotency-key",
      "KEY",
      "Makes the database writes of repeated calls take effect once"
    )
  },
  Effect.fnUntraced(function* ({
    data = "",
    idempotencyKey,
    node,
    params,
    service,
    streamMode,
    timeout
  }) {
    const { sendDataWithParams, streamData } = yield* Client
    const options = {
      ...(yield* atNode(node)),
      ...(timeout && { timeout }),
      ...(idempotencyKey && { idempotencyKey })
    }
    const chunks = Files.readArgument(data)
    const body =
      streamMode === undefined
        ? yield* Files.readAll(chunks, dataMaxMiB)
        : streamMode === "lines"
          ? linesOf(chunks)
          : chunks
    // The branches look alike, but select different overloads.
    const callForOneReply: Effect.Effect<Uint8Array, StreamError | UserError> =
      body instanceof Uint8Array
        ? sendDataWithParams(body, service, params, options)
        : sendDataWithParams(body, service, params, options)
    const hasInputStream = streamMode !== undefined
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
).pipe(
  describe(
    "Calls a service, and prints its result. Data and result are JSON, or bytes if the service is defined so. A stream of JSON items is printed one per line",
    `distri call Shout '"hello"'`,
    "distri call Thumbnail @photo.jpg > small.jpg",
    "seq 100 | distri call Sum - --stream lines"
  ),
  withClient
)

const linesOf = (chunks: Files.Bytes): Files.Bytes =>
  decode(chunks, "utf-8").pipe(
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
