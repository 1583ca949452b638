/** Gives a `Client` the members of a `Cloud`. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { CallOptions as ClientOptions, SendOptions } from "@distri/rpc/calls/CallOptions"
import type { LazyClient } from "@distri/core/client/LazyClient"
import * as Options from "@distri/rpc/base/Options"
import { CurrentHeaders } from "@distri/rpc/request/Claims"
import { exactJson } from "@distri/rpc/codec/json/exactJson"
import * as Parts from "@distri/rpc/codec/values/Parts"
import type * as Service from "@distri/rpc/service/Service"
import * as User from "@distri/rpc/service/User"
import type { CallOptions, Cloud, LiveOptions } from "./Cloud.ts"
import { checkAbortable, makeDatabase } from "./database.ts"
import type { Runner } from "./runner.ts"

interface Setup {
  readonly client: LazyClient["Service"]
  readonly runner: Runner
  readonly isGateway: boolean
  readonly actor?: { readonly kind: User.Any; readonly user: unknown }
}

const following: Options.Table<LiveOptions> = {
  signal: true,
  headers: (value) =>
    (Object.getPrototypeOf(value) === Object.prototype &&
      Object.values(value!).every((each) => typeof each === "string")) ||
    "a plain object of strings"
}
const calling = { ...following, timeout: true, idempotencyKey: true, node: true } as const
const settings = {
  synonyms: { key: "idempotencyKey", deadline: "timeout", user: "use cloud.as(Me, user).call" }
}
const checkLive = Options.checker("live", following, settings)
const checkCall = Options.checker<CallOptions>("a call", calling, settings)
const checkStreamData = Options.checker("streamData", { ...calling, params: true }, settings)

export const makeCloud = (setup: Setup): Cloud => {
  const { client, isGateway, runner } = setup
  return {
    ...makeCalls(setup),
    ...makeDatabase(client, runner),
    as: (kind, user) => {
      if (!User.isUser(kind) || user === undefined || user === null)
        throw new TypeError(`as takes the kind of user, then the user: as(Me, { id: "ada" })`)
      if (isGateway)
        throw new TypeError("a gateway takes the user from the login; give connect a token")
      return makeCloud({ ...setup, actor: { kind, user } })
    },
    synced: (options) => runner.promise(() => client.synced, checkAbortable(options)),
    collectStats: async (options) => {
      const all = await runner.promise(() => client.collectStats, checkAbortable(options))
      return new Map(Array.from(all, ([address, stats]) => [address, Result.merge(stats)]))
    },
    nodes: (options) => runner.iterable(() => client.nodes, checkAbortable(options), true)
  }
}

type Calls = Pick<
  Cloud,
  "call" | "stream" | "live" | "sendData" | "sendDataWithParams" | "streamData"
>

const makeCalls = ({ actor, client, runner }: Setup): Calls => {
  /** Returns the context of a call, and the options that are left for the client. */
  const split = (options: CallOptions | undefined, check = checkCall) => {
    check(options)
    const { headers, signal: _, ...rest } = options ?? {}
    let context = actor ? Context.make(actor.kind, actor.user) : Context.empty()
    if (headers) context = Context.add(context, CurrentHeaders, inLowerCase(headers))
    return [context as Context.Context<never>, rest] as const
  }
  const promise = <A>(
    options: CallOptions | undefined,
    make: (options: ClientOptions) => Effect.Effect<A, unknown>
  ) =>
    runner.promise(() => {
      const [context, rest] = split(options)
      return Effect.provideContext(make(rest), context)
    }, options?.signal)
  const iterable = <A>(
    options: CallOptions | undefined,
    make: (options: ClientOptions) => Stream.Stream<A, unknown>,
    check = checkCall
  ) => {
    const [context, rest] = split(options, check)
    const isEndless = check === checkLive
    return runner.iterable(
      () => Stream.provideContext(make(rest), context),
      options?.signal,
      isEndless
    )
  }
  /** A call by name has no definition that says which user of the context to send. */
  const byName = (options: ClientOptions): SendOptions => ({
    ...options,
    user:
      actor && (Schema.encodeUnknownSync(exactJson(actor.kind.schema))(actor.user) as Schema.Json)
  })

  return {
    call: (service: Service.Any | string, payload?: unknown, options?: CallOptions) =>
      promise(options, (rest) =>
        typeof service === "string"
          ? Effect.map(client.sendData(toJson(payload), service, byName(rest)), fromJson(service))
          : client.call(service, withStream(service, payload), rest)
      ),
    stream: (service: Service.AnyStreaming | string, payload?: unknown, options?: CallOptions) =>
      iterable(options, (rest) =>
        typeof service === "string"
          ? Stream.map(client.streamData(toJson(payload), service, byName(rest)), fromJson(service))
          : (client.stream(service, withStream(service, payload), rest) as never)
      ),
    live: (query, ...[payload, options]) =>
      iterable(options, () => client.live(query, payload), checkLive),
    sendData: (data, service, options) =>
      promise(options, (rest) => client.sendData(bytesOrStream(data), service, byName(rest))),
    sendDataWithParams: (data, service, params, options) =>
      promise(options, (rest) =>
        client.sendDataWithParams(bytesOrStream(data), service, params, byName(rest))
      ),
    streamData: (data, service, options) =>
      iterable(
        options,
        (rest) => client.streamData(bytesOrStream(data), service, byName(rest)),
        checkStreamData
      )
  } as Calls
}

const inLowerCase = (headers: Readonly<Record<string, string>>) =>
  Object.fromEntries(Object.entries(headers).map(([name, text]) => [name.toLowerCase(), text]))

/** Replaces the iterable in the payload of a service that takes a stream. */
const withStream = (service: Service.Any, payload: unknown): never => {
  const { file, input, inputField } = Parts.of(service)
  if (input === undefined) return payload as never
  if (file !== undefined) return withFile(file.field, payload) as never
  const fields = Object(payload)
  const items = inputField === undefined ? payload : fields[inputField]
  const stream = toStream(items)
  if (stream === undefined)
    throw new TypeError(
      `${service._tag} takes a stream, so ${inputField ?? "its payload"} must be an array, or another iterable or async iterable`
    )
  return (inputField === undefined ? stream : { ...fields, [inputField]: stream }) as never
}

/** The client takes a `File` as it is, and refuses what is no file. */
const withFile = (field: string | undefined, payload: unknown): unknown => {
  const fields = Object(payload)
  if (field !== undefined) return { ...fields, [field]: withFile(undefined, fields[field]) }
  const bytes = toStream(fields.bytes instanceof Uint8Array ? [fields.bytes] : fields.bytes)
  return bytes === undefined ? payload : { ...fields, bytes }
}

/** Bytes and strings are iterable too, but never meant as a stream. */
const toStream = (items: unknown): Stream.Stream<unknown, unknown> | undefined => {
  if (typeof items !== "object" || items === null || ArrayBuffer.isView(items)) return undefined
  if (Symbol.asyncIterator in items)
    return Stream.fromAsyncIterable(items as AsyncIterable<unknown>, identity)
  // In small chunks, because a generator may make large items.
  return Symbol.iterator in items
    ? Stream.fromIterable(items as Iterable<unknown>, { chunkSize: 16 })
    : undefined
}

/** The client refuses what is neither. */
const bytesOrStream = (data: unknown) => (toStream(data) ?? data) as Uint8Array

const toJson = (payload: unknown) => {
  if (ArrayBuffer.isView(payload))
    throw new TypeError("a call by name takes JSON; for bytes, use sendData or streamData")
  return new TextEncoder().encode(JSON.stringify(payload))
}

const fromJson = (service: string) => (reply: Uint8Array) => {
  try {
    return reply.length === 0 ? undefined : JSON.parse(new TextDecoder().decode(reply))
  } catch {
    throw new TypeError(`${service} has run, but did not return JSON; use sendData or streamData`)
  }
}
