/** Generates one request for each way into a node or a gateway. */
import type { Client } from "@distri/core"
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import * as Fingerprint from "@distri/rpc/service/Fingerprint"
import { Cause, Effect, Exit, Stream } from "effect"
import * as http from "node:http"
import { json, mutate, sizeUpTo, utf8 } from "../../../harness/badInput.ts"
import type { Random } from "../../../simulation/src/random/Random.ts"
import { echoes, Keep, Look, Touch, Upload } from "./api.ts"
import { binaryBody, valueOf } from "./bodies.ts"
import * as Frames from "./frames.ts"

export interface Targets {
  /** The node's address, and the gateway's URL. */
  readonly node: string
  readonly gateway: string
  /** A client of the node, and one of the gateway. */
  readonly clients: readonly [Client["Service"], Client["Service"]]
}

export interface Request {
  readonly title: string
  readonly bytes: number
  /** Gives the outcome: a status, the tag of an error, or `success`. May be called many times. */
  readonly send: () => Promise<string>
}

type Generator = (random: Random, targets: Targets) => Request

const mebibyte = 2 ** 20
/** Just below the default limits of a gateway, and of a node. */
const [gatewayBytesMax, nodeBytesMax] = [mebibyte - 9999, 16 * mebibyte - 99_999]

const callable = [
  ...echoes,
  { service: Keep, sample: "[{}]" },
  { service: Look, sample: "1" },
  { service: Touch, sample: "1" }
] as typeof echoes

/** Any JSON, or the items of a valid list many times: what is accepted costs the most. */
const payloadFor = (random: Random, { sample }: (typeof callable)[number], lengthMax: number) => {
  if (!sample.startsWith("[") || random.chance(0.5)) return json(random, lengthMax)
  const length = random.chance(0.5) ? lengthMax : sizeUpTo(random, lengthMax)
  const items = sample.slice(1, -1)
  return `[${`${items},`.repeat(length / (items.length + 1))}${items}]`
}

/** JSON with a generated value: by itself, or where a document, an update or a query has one. */
const inContext = (random: Random, lengthMax: number) =>
  random
    .pick([
      "#",
      '{"a":#}',
      '{"due":#}',
      '{"cents":#}',
      '{"set":{"a":#}}',
      '{"inc":#}',
      '{"a":{"$in":#}}',
      '{"filter":#}'
    ])
    .replace("#", () => json(random, lengthMax))

const maybeMutated = (random: Random, text: string) =>
  random.chance(0.2) ? mutate(random, utf8(text), 9000) : utf8(text)

const sendHttp = (url: string, options: http.RequestOptions, body: Uint8Array | undefined) =>
  new Promise<string>((resolve) => {
    const request = http.request(url, { ...options, agent: false }, (response) => {
      const end = () => resolve(String(response.statusCode))
      response.on("close", end).on("error", end).resume()
      if (response.headers["content-type"] === "text/event-stream") request.destroy()
    })
    request.on("error", ({ message }) => resolve(`no answer: ${message}`)).end(body)
  })

const httpCall: Generator = (random, { gateway }) => {
  const called = random.pick(callable)
  const path = `/call/${called.service._tag}`
  const body = maybeMutated(
    random,
    payloadFor(random, called, random.chance(0.05) ? 4 * mebibyte : gatewayBytesMax)
  )
  return {
    title: `POST ${path}`,
    bytes: body.length,
    send: () => sendHttp(gateway, { method: "POST", path }, body)
  }
}

/** Passes through both the gateway and the node. */
export const smallCall = ({ gateway }: Targets): Pick<Request, "send"> => ({
  send: () => sendHttp(gateway, { method: "POST", path: "/call/Rows" }, utf8("[]"))
})

const parameters = ["filter", "filter", "sort", "limit", "skip", "cursor", "consistency", "maxLag"]
const headerNames = [
  "if-match",
  "if-none-match",
  "request-timeout",
  "idempotency-key",
  "traceparent",
  "accept",
  "cookie"
]

const httpRoute: Generator = (random, { gateway }) => {
  const text = (lengthMax: number) =>
    new TextDecoder().decode(maybeMutated(random, inContext(random, lengthMax)).subarray(0, 3000))
  const id = random.chance(0.7) ? random.below(20) : encodeURIComponent(text(300))
  const query = (name: string) => `?${name}=${encodeURIComponent(text(3000))}`
  const [method, path] = random.pick<() => readonly [string, string]>([
    () => ["GET", `/collections/notes${query(random.pick(parameters))}`],
    () => ["GET", `/collections/notes/changes${query("from")}`],
    () => ["GET", `/live/Look${query("payload")}`],
    () => [
      random.pick(["GET", "DELETE", "PUT", "PUT", "PATCH", "PATCH"]),
      `/collections/notes/${id}`
    ],
    () => ["POST", `/collections/notes${random.pick(["", query("x")])}`]
  ])()
  const headers = random.chance(0.3)
    ? { [random.pick(headerNames)]: text(3000).replaceAll(/[^ -~]/g, "") }
    : {}
  // A document that is added stays, so only small ones are.
  const body = method.startsWith("P")
    ? maybeMutated(random, inContext(random, method === "POST" ? 2000 : gatewayBytesMax))
    : undefined
  return {
    title: `${method} ${path.slice(0, 60)}`,
    bytes: body?.length ?? 0,
    send: () => sendHttp(gateway, { method, path, headers }, body)
  }
}

const outcomeOf = async (call: Effect.Effect<unknown, unknown>) => {
  const exit = await Effect.runPromiseExit(call)
  if (Exit.isSuccess(exit)) return "success"
  return Cause.hasDies(exit.cause)
    ? `defect: ${Cause.pretty(exit.cause).slice(0, 500)}`
    : (Cause.squash(exit.cause) as { readonly _tag: string })._tag
}

const typedCall: Generator = (random, { clients }) => {
  const way = random.below(2)
  const called = random.pick(callable)
  const { service } = called
  const text = payloadFor(random, called, mebibyte / 4)
  const value = valueOf(service, text)
  const isStream = random.chance(0.1)
  const call = isStream
    ? clients[way]!.call(Upload, Stream.make(value, value))
    : clients[way]!.call(service, value as never)
  return {
    title: `typed ${isStream ? "Upload" : service._tag} to the ${way === 0 ? "node" : "WebSocket"}`,
    bytes: text.length,
    send: () => outcomeOf(call)
  }
}

const databaseServices = Array.from(DatabaseServices.requests.keys()).filter(
  (name) => !/Collection$|Watch/.test(name) || name === "ReadCollection"
)

const callByName: Generator = (random, { clients: [client] }) => {
  const isDatabase = random.chance(0.5)
  const name = isDatabase ? random.pick(databaseServices) : random.pick(callable).service._tag
  const lengthMax = name === "AddDocument" ? 2000 : gatewayBytesMax
  const data = maybeMutated(random, (isDatabase ? inContext : json)(random, lengthMax))
  const call = client.sendDataWithParams(data, name, ["notes"])
  return { title: `${name} by name`, bytes: data.length, send: () => outcomeOf(call) }
}

const rawRequest = (random: Random, bytesMax: number): Frames.Request => {
  const called = random.pick(callable)
  const mode = random.pick(["typed", "compact", "compact", "tolerant", "bytes"] as const)
  const text = payloadFor(random, called, bytesMax)
  const service = called.service._tag
  if (random.chance(0.05)) {
    const user = `{"id":"a","more":${json(random, 4000)}}`.slice(0, 9000)
    return { target: { service: "Who", mode: "bytes" }, user, body: new Uint8Array() }
  }
  if (mode === "bytes") return { target: { service, mode }, body: maybeMutated(random, text) }
  const fingerprint = mode === "tolerant" ? {} : { fingerprint: Fingerprint.of(called.service) }
  const body = binaryBody(random, called, mode, text, bytesMax)
  return { target: { service, mode, ...fingerprint }, body }
}

const rawFrames: Generator = (random, { gateway, node }) => {
  const address = random.pick([node, gateway])
  const request = rawRequest(
    random,
    address === node && random.chance(0.2) ? nodeBytesMax : gatewayBytesMax
  )
  const { body, target } = request
  const frames = [Frames.hello, ...Frames.framesOf(request)]
  const isDamaged = random.chance(0.2)
  if (isDamaged) {
    const at = random.pick([0, 1, 1, 1, frames.length - 1])
    frames[at] = Buffer.concat([
      mutate(random, frames[at]!.subarray(0, 80), 60_000),
      frames[at]!.subarray(80)
    ])
  }
  return {
    title: `${isDamaged ? "damaged " : ""}frames for ${target.service}, ${target.mode}, to the ${address === node ? "node" : "WebSocket"}`,
    bytes: body.length,
    send: () => Frames.exchange(address, frames, isDamaged)
  }
}

export const generate: Generator = (random, targets) =>
  random.pick([httpCall, httpRoute, typedCall, callByName, rawFrames, rawFrames])(random, targets)
