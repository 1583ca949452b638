/**
 * A service whose handler is one serializable transaction, and takes effect once.
 *
 * ```ts
 * class Greet extends Mutation.make("Greet", { payload: Schema.String, success: Schema.String }) {}
 *
 * const greet = Greet.toLayer(function* (name) {
 *   yield* db(Visitors).update(name, { inc: { visits: 1 } }, { upsert: true })
 *   return `Hello, ${name}!`
 * })
 * ```
 *
 * Its result, error or defect is stored encrypted under the request's idempotency key, and answers every retry.
 * If the handler fails, nothing is written. An error of `db` that it neither catches nor declares is a defect.
 *
 * **Gotchas**
 *
 * The handler may run several times, of which one counts. It may read the time and draw random numbers, but
 * must have no effect except through `db`. A captured client or database is refused with a defect.
 */
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import type * as Schema from "effect/Schema"
import type { CursorInvalid } from "@distri/store/command/Refusal"
import type { Explained, Seen } from "@distri/rpc/service/misfit"
import { refuseGuard } from "@distri/rpc/service/serviceOptions"
import type * as Service from "@distri/rpc/service/Service"
import type * as User from "@distri/rpc/service/User"
import type { DbRead } from "./DbRead.ts"
import type { DbError, DbWrite } from "./DbWrite.ts"
import {
  type Bypass,
  define,
  type Options,
  type Steps,
  type StepsTo,
  toHandler,
  type Unless
} from "./definition.ts"

/** @category models */
export interface Mutation<
  Tag extends string,
  Payload extends Schema.Top,
  Success extends Schema.Top,
  Error extends Schema.Top,
  U = never,
  M extends RpcMiddleware.AnyService = never
> extends Rpc.Rpc<Tag, Payload, Success, Error, Service.Declared<M>> {
  /** This mutation with a further middleware, which becomes the outermost. */
  readonly middleware: (<Added extends RpcMiddleware.AnyService>(
    middleware: Added
  ) => Mutation<Tag, Payload, Success, Error, U, M | Added>) &
    Rpc.Rpc<Tag, Payload, Success, Error, Service.Declared<M>>["middleware"]
  readonly toLayer: <
    Y extends Effect.Effect<any, Error["Type"] | DbError | CursorInvalid, any> = never,
    Got = never,
    Fit extends StepsTo<Success["Type"], Error["Type"] | DbError | CursorInvalid> = never
  >(
    this: Explained<Got, Fit, Success["Type"], Error["Type"] | DbError | CursorInvalid>,
    handler: (payload: Payload["Type"]) => Steps<Y, Success["Type"]> & Seen<Got, Fit>
  ) => Unless<
    Y,
    Bypass,
    "a mutation has no effect except through db",
    Layer.Layer<
      Rpc.Handler<Tag>,
      never,
      Exclude<Effect.Services<Y>, DbRead | DbWrite | Service.Provided<U, M>>
    >
  >
}

/** @category constructors */
export const make = <
  const Tag extends string,
  Payload extends Schema.Top = typeof Schema.Void,
  Success extends Schema.Top = typeof Schema.Void,
  Error extends Schema.Top = typeof Schema.Never,
  U extends User.Any = never,
  M extends RpcMiddleware.AnyService = never
>(
  tag: Tag,
  options: Options<Payload, Success, Error, U, M> = {}
): Mutation<Tag, Payload, Success, Error, NoInfer<U>, NoInfer<M>> =>
  define("mutation", tag, options, (body: (_: unknown) => unknown, second?: unknown) => {
    refuseGuard(tag, second)
    return { handler: toHandler(body, `the handler of ${tag}`) }
  }) as never
