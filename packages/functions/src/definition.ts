/**
 * What the definitions of queries and mutations share. Browsers load definitions, so `toLayer` only records the
 * handler, and the node supplies the code that runs it (`Runner`).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as RpcGroup from "effect/rpc/RpcGroup"
import type * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import { pickDefined } from "@distri/database/protocol/pickDefined"
import { issueFinder, type Rule } from "@distri/rpc/base/Options"
import type { Callers, Concurrency } from "@distri/rpc/request/Access"
import type * as HttpRoute from "@distri/rpc/service/HttpRoute"
import { noteHandler } from "@distri/rpc/service/handlerPlace"
import type { Refused } from "@distri/rpc/service/misfit"
import { optionTable, synonyms } from "@distri/rpc/service/serviceOptions"
import * as Parts from "@distri/rpc/codec/values/Parts"
import type { Limits } from "@distri/rpc/service/Limit"
import type { NotVoid } from "@distri/rpc/service/Policy"
import * as Service from "@distri/rpc/service/Service"
import type * as User from "@distri/rpc/service/User"
import { witnessed } from "./witness.ts"

/** As in `Service.make`. */
export interface Options<
  Payload extends Schema.Top,
  Success extends Schema.Top,
  Error extends Schema.Top,
  U extends User.Any,
  M extends RpcMiddleware.AnyService
> {
  readonly payload?: Payload
  readonly success?: Success
  readonly error?: Error
  readonly user?: U
  readonly http?: HttpRoute.Text
  readonly limit?: Limits<Payload["Type"]> | undefined
  readonly middleware?: ReadonlyArray<M>
  readonly unknownFields?: "ignore"
  readonly callers?: Callers
  readonly concurrency?: Concurrency
}

type Name = keyof Options<never, never, never, never, never>

/** Five of these are not in the type, but work as in `Service.make`. */
const shared = Struct.omit(optionTable, ["stream", "repeat"]) satisfies Record<Name, unknown>

/** Options that a program shares with its plain services may state what holds anyway. */
const stream: Rule = (value) =>
  value === false || "false (follow a query with client.live, or use Service.make)"
const repeatOfQuery: Rule = (value) =>
  value === "read" || value === "pure" || `"read" (a query is always retried)`
const repeatOfMutation: Rule = (value) =>
  value === "keyed" || `"keyed" (a mutation is retried, and takes effect once)`

const settings = {
  synonyms: {
    ...synonyms,
    guard: "pass it to toLayer of a query, before the handler",
    secret: "remove it, because every outcome is stored encrypted"
  }
}

const findIn = {
  query: issueFinder<{}>(
    "Query.make",
    { ...shared, stream, repeat: repeatOfQuery, consistency: true },
    settings
  ),
  mutation: issueFinder<{}>(
    "Mutation.make",
    { ...shared, stream, repeat: repeatOfMutation },
    settings
  )
}

/** What a generator function returns, or an Effect. */
export interface Steps<Yielded, A> {
  [Symbol.iterator](): Iterator<Yielded, A, never>
}

/** Any steps that end with an `A`, or fail with an `E`. */
export type StepsTo<A, E> = Steps<Effect.Effect<any, E, any>, A>

/** The services with which a handler would read or write outside its version of the database. */
export interface Bypass {
  readonly key: `@distri/core/${"database/Database" | "client/Client"},${string}`
}

/** `A`, unless the handler requires a service of `Forbidden`. Then `Message`, which is no Layer. */
export type Unless<Yielded, Forbidden, Message extends string, A> = [
  Extract<Effect.Services<Yielded>, Forbidden>
] extends [never]
  ? A
  : Refused<Message>

export type Handler = (payload: unknown) => Effect.Effect<unknown, unknown>

/** The members of `A` that are an error, or work that has not run. */
type Mistakes<A> = A extends
  | Effect.Effect<any, any, any>
  | PromiseLike<any>
  | Generator<any, any, any>
  ? A
  : A extends Error
    ? "stack" extends keyof A
      ? A
      : never
    : never

/** For an intersection with the type of a function that returns `A`: a message if `A` has a mistake (SE15). */
export type WithoutMistake<A> = 0 extends 1 & A
  ? unknown
  : [Mistakes<A>] extends [never]
    ? unknown
    : "it returns an error, an Effect or a promise; write return yield* before it"

/** For the result of a guard. */
export type Admitting<A> = NotVoid<A> & WithoutMistake<A>

/** `who` names the function: "the guard of Feed". */
export const toHandler = (body: (payload: unknown) => unknown, who = "a handler"): Handler => {
  const start = witnessed("handler", who, (payload: unknown) => toEffect(body(payload), who))
  return (payload) => Effect.suspend(() => start(payload))
}

export const toEffect = (result: unknown, who: string): Effect.Effect<unknown, unknown> => {
  if (Effect.isEffect(result)) return result as Effect.Effect<unknown>
  if (Rpc.isWrapper(Object(result)))
    throw new TypeError(
      "Rpc.fork and Rpc.uninterruptible are for plain services; a query only reads, and a mutation commits all its writes or none"
    )
  if (Symbol.iterator in Object(result) && "next" in Object(result))
    return Effect.gen(() => result as Generator<never>)
  // An unhandled rejection would end the process.
  if (result instanceof Promise) result.catch(() => {})
  const what = result instanceof Promise ? "a promise" : "no Effect"
  throw new TypeError(
    `${who} returned ${what}; it is a generator function, or returns an Effect; never async`
  )
}

/** What `toLayer` records. */
export interface Definition {
  readonly service: Service.Any
  /** The services of the handler's layer, and nothing of any request. */
  readonly context: Context.Context<never>
  readonly handler: Handler
  /** Only a query has these. */
  readonly guard?: Handler | undefined
  readonly consistency?: "linearizable" | "session"
}

/** Holds the `Definition` of a handler. A node refuses a handler without one for a query or a mutation. */
export const definitionKey = Symbol.for("@distri/core/functions/definition")

/** Serves one call, on the fiber of its request. */
export type Serve = (
  definition: Definition,
  payload: unknown,
  fiber: Pick<Fiber.Fiber<unknown, unknown>, "context">
) => Effect.Effect<unknown, unknown>

/** A node provides this to its queries and mutations (`serve.ts`). */
export class Runner extends Context.Service<
  Runner,
  {
    readonly query: Serve
    readonly mutation: Serve
    /** Runs a query inside another query or a mutation. */
    readonly nested: (service: Service.Any, payload: unknown) => Effect.Effect<unknown, unknown>
  }
>()("@distri/core/functions/Runner") {}

/** `record` gets the arguments of `toLayer`. `methodsOf` returns the other members that the service has. */
export const define = <Arguments extends ReadonlyArray<unknown>>(
  kind: "query" | "mutation",
  tag: string,
  options: object,
  record: (...args: Arguments) => Omit<Definition, "service" | "context">,
  methodsOf: (service: Service.Any) => object = () => ({})
) => {
  const issue = findIn[kind](options)
  if (issue !== undefined) throw new TypeError(`${tag}: ${issue}`)
  const known = pickDefined(options, Object.keys(shared))
  const plain = Service.make(tag, { ...known, repeat: kind === "query" ? "read" : "keyed" })
  if (Parts.of(plain).file)
    throw new TypeError(
      `${tag}: a ${kind} may run again, so it takes no file; receive the file with Service.make, and call the ${kind} from there`
    )
  const rpc = plain.annotate(Service.OptionsAnnotation, {
    ...Service.optionsOf(plain),
    kind
  })
  const toLayerOf =
    (service: Service.Any) =>
    (...args: Arguments) => {
      noteHandler(service)
      return Layer.unwrap(
        Effect.map(Effect.context<never>(), (context) => {
          const definition: Definition = { service, context, ...record(...args) }
          const serve: Handler = (payload) =>
            Effect.withFiber((fiber) =>
              Context.getUnsafe(fiber.context, Runner)[kind](definition, payload, fiber)
            )
          const handler = Object.assign(serve, { [definitionKey]: definition })
          return RpcGroup.make(rpc).toLayerHandler(tag, handler as never)
        })
      )
    }
  return Service.withMethods(rpc as never, (service) => ({
    ...methodsOf(service),
    toLayer: toLayerOf(service)
  }))
}
