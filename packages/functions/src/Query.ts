/**
 * A service whose result is a function of its payload, its user, and the database at one version.
 *
 * ```ts
 * class Titles extends Query.make("Titles", { payload: Schema.String, success: Schema.Array(Schema.String) }) {}
 *
 * const titles = Titles.toLayer(function* (project) {
 *   const issues = yield* db(Issues).find({ filter: { project } })
 *   return issues.map(({ title }) => title)
 * })
 * ```
 *
 * `client.call` runs it once, and `client.live` follows it. Subscribers with equal payloads and users share
 * one run, so a handler sees nothing else of the request: no headers, no caller, and no time.
 */
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Results from "effect/Result"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import type * as Schema from "effect/Schema"
import type { CursorInvalid, DocumentNotFound } from "@distri/store/command/Refusal"
import type { Explained, Seen } from "@distri/rpc/service/misfit"
import type * as Service from "@distri/rpc/service/Service"
import type * as User from "@distri/rpc/service/User"
import type { DbRead } from "./DbRead.ts"
import type { DbWrite } from "./DbWrite.ts"
import {
  type Bypass,
  define,
  type Options,
  Runner,
  type Steps,
  type StepsTo,
  toHandler,
  type Unless,
  type Admitting
} from "./definition.ts"

/** The errors of `db`'s reads. One that the handler neither catches nor declares is a defect. */
export type DbReadError = CursorInvalid | DocumentNotFound

export type LayerOf<Tag extends string, Yielded, U> = Unless<
  Yielded,
  Bypass | DbWrite,
  "a query only reads, and only by db",
  Layer.Layer<
    Rpc.Handler<Tag>,
    never,
    Exclude<Effect.Services<Yielded>, DbRead | User.Identifier<U>>
  >
>

/** @category models */
export interface Query<
  Tag extends string,
  Payload extends Schema.Top,
  Success extends Schema.Top,
  Error extends Schema.Top,
  U = never,
  M extends RpcMiddleware.AnyService = never
> extends Rpc.Rpc<Tag, Payload, Success, Error, Service.Declared<M>> {
  readonly "~query": true
  /**
   * Runs this query, with its guard, inside the handler of another query, a mutation or a consumer: at the same
   * version, and as the same user. The node needs its layer, but need not offer it. A query with middleware
   * cannot be run this way, unless that is a group's, and the service that was called has it too.
   */
  readonly run: (
    payload: Payload["Type"]
  ) => Effect.Effect<Success["Type"], Error["Type"], DbRead | User.Identifier<U>>
  /** This query with a further middleware, which becomes the outermost. */
  readonly middleware: (<Added extends RpcMiddleware.AnyService>(
    middleware: Added
  ) => Query<Tag, Payload, Success, Error, U, M | Added>) &
    Rpc.Rpc<Tag, Payload, Success, Error, Service.Declared<M>>["middleware"]
  readonly toLayer: {
    <
      Y extends Effect.Effect<any, Error["Type"] | DbReadError, any> = never,
      Got = never,
      Fit extends StepsTo<Success["Type"], Error["Type"] | DbReadError> = never
    >(
      this: Explained<Got, Fit, Success["Type"], Error["Type"] | DbReadError>,
      handler: (payload: Payload["Type"]) => Steps<Y, Success["Type"]> & Seen<Got, Fit>
    ): LayerOf<Tag, Y, U>
    /**
     * `guard` decides whether this user may have the result, and fails if not. It is live too. `handler`
     * cannot read the user, so all users share its run.
     *
     * A guard admits by returning `true`, or a document that it has found. After any other result, or none, the caller
     * gets `NotAuthorized`.
     */
    <
      G extends Effect.Effect<any, Error["Type"] | DbReadError, any> = never,
      Y extends Effect.Effect<any, Error["Type"] | DbReadError, any> = never,
      const A = unknown,
      Got = never,
      Fit extends StepsTo<Success["Type"], Error["Type"] | DbReadError> = never,
      GuardGot = never,
      GuardFit extends StepsTo<unknown, Error["Type"] | DbReadError> = never
    >(
      this: Explained<
        GuardGot,
        GuardFit,
        unknown,
        Error["Type"] | DbReadError,
        "the guard",
        Explained<Got, Fit, Success["Type"], Error["Type"] | DbReadError>
      >,
      guard: ((payload: Payload["Type"]) => Steps<G, A> & Seen<GuardGot, GuardFit>) &
        NoInfer<Admitting<A>>,
      handler: (payload: Payload["Type"]) => Steps<Y, Success["Type"]> & Seen<Got, Fit>
    ): Unless<Y, User.Identifier<U>, "only the guard may read the user", LayerOf<Tag, G | Y, U>>
  }
}

/** @category models */
export type Any = Service.Any & { readonly "~query": true }

/** A result of a live query, and the version of the database at which it changed. @category models */
export interface Result<A> {
  readonly value: A
  readonly version: number
}

/** @category models */
export interface Subscription<A, E> {
  /** Undefined before the first result. */
  readonly current: () => Results.Result<Result<A>, E> | undefined
}

/**
 * Makes a query. With `consistency: "session"`, a call needs no round trip to the leader, and sees what its
 * client has seen. Default: `linearizable`.
 *
 * @category constructors
 */
export const make = <
  const Tag extends string,
  Payload extends Schema.Top = typeof Schema.Void,
  Success extends Schema.Top = typeof Schema.Void,
  Error extends Schema.Top = typeof Schema.Never,
  U extends User.Any = never,
  M extends RpcMiddleware.AnyService = never
>(
  tag: Tag,
  options: Options<Payload, Success, Error, U, M> & {
    readonly consistency?: "linearizable" | "session"
  } = {}
): Query<Tag, Payload, Success, Error, NoInfer<U>, NoInfer<M>> => {
  const { consistency = "linearizable" } = options
  if (consistency !== "linearizable" && consistency !== "session")
    throw new TypeError(
      `the consistency of ${tag} is "linearizable" or "session", and not "${consistency}"`
    )
  return define(
    "query",
    tag,
    options,
    (...bodies: Array<(_: unknown) => unknown>) => {
      if (bodies.length > 2)
        throw new TypeError(`toLayer of ${tag} takes one guard; let it call the others`)
      const guard = bodies.length === 2 ? toHandler(bodies[0]!, `the guard of ${tag}`) : undefined
      return { handler: toHandler(bodies.at(-1)!, `the handler of ${tag}`), guard, consistency }
    },
    (service) => ({
      run: (payload: unknown) => Runner.use(({ nested }) => nested(service, payload))
    })
  ) as never
}
