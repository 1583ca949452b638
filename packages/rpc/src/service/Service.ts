/**
 * Defines a named, schema-typed operation that CloudNodes offer.
 *
 * A service is an Effect `Rpc` annotated with options: which callers may use it, whether it may be retried,
 * how many handlers run at once, and how raw bytes become its payload. It goes into an `RpcGroup` like any
 * other `Rpc`, and its handler is a Layer.
 *
 * ```ts
 * class Thumbnail extends Service.make("Thumbnail", {
 *   payload: Schema.Uint8Array,
 *   success: Schema.Uint8Array,
 *   repeat: "pure",
 *   concurrency: "cores"
 * }) {}
 * ```
 */
import type * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import type * as Stream from "effect/Stream"
import { withDefaults } from "../base/withDefaults.ts"
import type { AccessKind, Callers, Concurrency, Repeat } from "../request/Access.ts"
import type * as JsonCodec from "../codec/json/JsonCodec.ts"
import type { BlobLike, OnlyFile, StreamedFile } from "./files.ts"
import type * as HttpRoute from "./HttpRoute.ts"
import { noteHandler } from "./handlerPlace.ts"
import type { ExplainedPlain, Seen } from "./misfit.ts"
import { withMethods } from "./rpcFeatures.ts"
import {
  callersOf,
  defaultBytesCodec,
  defaults,
  findInOptions,
  OptionsAnnotation,
  optionsOf,
  parsedOptions,
  refuseGuard,
  type ServiceOptions
} from "./serviceOptions.ts"
import * as Limit from "./Limit.ts"
import type * as User from "./User.ts"

export { file, FilePart, type StreamedFile } from "./files.ts"
export { refuseClientMiddleware, withMethods } from "./rpcFeatures.ts"
export { callersOf, OptionsAnnotation, optionsOf, type ServiceOptions }

/**
 * Matches the Effect service `Database` by its key, because `rpc` does not import `database`. After the
 * comma, the key has a hint for error messages.
 */
interface Database {
  readonly key: `@distri/core/database/Database,${string}`
}

/** Matches the Effect service `Client` in the same way. */
interface Client {
  readonly key: `@distri/core/client/Client,${string}`
}

/**
 * Declares that the node provides `Database` and `Client` to every handler. This is a middleware at the type level only:
 * no middleware code runs.
 *
 * @category models
 */
export interface ProvidedByNode extends RpcMiddleware.AnyServiceWithProps {
  readonly error: typeof Schema.Never
  readonly requiredForClient: false
  readonly "~ClientError": never
  readonly Identifier: {
    readonly [RpcMiddleware.TypeId]: {
      readonly provides: Database | Client
      readonly requires: never
      readonly error: typeof Schema.Never
      readonly clientError: never
    }
  }
}

/** @category models */
export interface Service<
  Tag extends string,
  Payload extends Schema.Top,
  Success extends Schema.Top,
  Error extends Schema.Top,
  U = never,
  M extends RpcMiddleware.AnyService = never
> extends Rpc.Rpc<Tag, Payload, Success, Error, ProvidedByNode | Declared<M>> {
  /** The layer that serves this service with `handler`. */
  readonly toLayer: <
    R,
    Got = never,
    Fit extends Rpc.WrapperOr<Effect.Effect<Success["Type"], Error["Type"], unknown>> = never
  >(
    this: ExplainedPlain<Got, Fit, Success["Type"], Error["Type"]>,
    handler: (
      payload: Payload["Type"]
    ) => Rpc.WrapperOr<Effect.Effect<Success["Type"], Error["Type"], R>> & Seen<Got, Fit>
  ) => HandlerLayer<Tag, R, Provided<U, M>>
  /** This service with a further middleware, which becomes the outermost. */
  readonly middleware: (<Added extends RpcMiddleware.AnyService>(
    middleware: Added
  ) => Service<Tag, Payload, Success, Error, U, M | Added>) &
    Rpc.Rpc<Tag, Payload, Success, Error, ProvidedByNode | Declared<M>>["middleware"]
}

/**
 * A service that returns a stream.
 *
 * @category models
 */
export interface Streaming<
  Tag extends string,
  Payload extends Schema.Top,
  Item extends Schema.Top,
  Error extends Schema.Top,
  U = never,
  M extends RpcMiddleware.AnyService = never
> extends Rpc.Rpc<
  Tag,
  Payload,
  RpcSchema.Stream<Item, Error>,
  typeof Schema.Never,
  ProvidedByNode | Declared<M>
> {
  /** The layer that serves this service with `handler`. */
  readonly toLayer: <
    R,
    Got = never,
    Fit extends Stream.Stream<Item["Type"], Error["Type"], unknown> = never
  >(
    this: ExplainedPlain<Got, Fit, Item["Type"], Error["Type"]>,
    handler: (
      payload: Payload["Type"]
    ) => Stream.Stream<Item["Type"], Error["Type"], R> & Seen<Got, Fit>
  ) => HandlerLayer<Tag, R, Provided<U, M>>
  /** This service with a further middleware, which becomes the outermost. */
  readonly middleware: (<Added extends RpcMiddleware.AnyService>(
    middleware: Added
  ) => Streaming<Tag, Payload, Item, Error, U, M | Added>) &
    Rpc.Rpc<
      Tag,
      Payload,
      RpcSchema.Stream<Item, Error>,
      typeof Schema.Never,
      ProvidedByNode | Declared<M>
    >["middleware"]
}

type HandlerLayer<Tag extends string, R, Given> = Layer.Layer<
  Rpc.Handler<Tag>,
  never,
  Exclude<R, Scope.Scope | Database | Client | Given>
>

/** The middleware `M`, in a form that `Any` accepts even if it provides nothing. @category models */
export type Declared<M extends RpcMiddleware.AnyService> = M extends unknown
  ? DeclaredMiddleware<M["Identifier"], M["error"]>
  : never

/** @category models */
export interface DeclaredMiddleware<Identifier, Error extends Schema.Top>
  extends RpcMiddleware.AnyServiceWithProps {
  readonly Identifier: Identifier
  readonly error: Error
}

/** What the user `U` and the middleware `M` provide to a handler. @category models */
export type Provided<U, M extends RpcMiddleware.AnyService> =
  | User.Identifier<U>
  | RpcMiddleware.Provides<M["Identifier"]>

/** The middleware of services, whose layers their node requires. @category models */
export type MiddlewareOf<S> = S extends { readonly middlewares: ReadonlySet<infer M> }
  ? M extends { readonly Identifier: infer I extends Context.ServiceClass.Shape<string, any> }
    ? 0 extends 1 & I
      ? never
      : I
    : never
  : never

type MiddlewareError<S> = S extends { readonly middlewares: ReadonlySet<infer M> }
  ? M extends { readonly error: { readonly Type: infer E } }
    ? E
    : never
  : never

/** @category models */
export type Any = Rpc.AnyWithProps

/** Any service that returns a stream. @category models */
export type AnyStreaming = Any & { readonly successSchema: { readonly Type: AnyStream } }

/** The type a caller passes. @category models */
export type Payload<S extends Any> = S["payloadSchema"]["Type"]
/** The type a caller gets. @category models */
export type Success<S extends Any> = S["successSchema"]["Type"]
/** What the handler or its middleware may fail with. @category models */
export type Error<S extends Any> = S["errorSchema"]["Type"] | MiddlewareError<S>

/** The item type of the stream that a service returns. @category models */
export type Item<S extends Any> = Stream.Success<ExtractStream<Success<S>>>
/** The payload as a caller passes it: its stream may fail, and require Effect services. @category models */
export type CallerPayload<S extends Any> = [PayloadStream<Payload<S>>] extends [never]
  ? Payload<S>
  : Payload<S> extends AnyStream | OnlyFile<Payload<S>>
    ? WithAnyErrorAndServices<Payload<S>>
    : { readonly [Field in keyof Payload<S>]: WithAnyErrorAndServices<Payload<S>[Field]> }
/** The errors of a streaming call: the handler's, and those of the stream in payload `P`. @category models */
export type StreamError<S extends Any, P> =
  | Error<S>
  | Stream.Error<ExtractStream<Success<S>> | PayloadStream<P>>
/** The Effect services that the stream in payload `P` requires. @category models */
export type StreamServices<P> = Stream.Services<PayloadStream<P>>

type AnyStream = Stream.Stream<unknown, unknown, unknown>
/** The stream types in `A`. `0 extends 1 & A` detects `any`, which does not count as a stream. */
type ExtractStream<A> = 0 extends 1 & A ? never : Extract<A, AnyStream>
/** The stream in payload `P`: `P` itself, or one of its fields. */
type PayloadStream<P> = P extends AnyStream ? P : P extends object ? FieldStream<P, keyof P> : never
/** `Field extends unknown` makes TypeScript examine each field separately. */
type FieldStream<P, Field extends keyof P> = Field extends unknown
  ? ExtractStream<P[Field] | BytesOf<P[Field]>>
  : never
type BytesOf<A> = A extends StreamedFile<unknown, unknown> ? A["bytes"] : never
type WithAnyErrorAndServices<A> =
  A extends Stream.Stream<infer Item>
    ? Stream.Stream<Item, unknown, unknown>
    : A extends StreamedFile
      ? StreamedFile<unknown, unknown> | BlobLike
      : A

/**
 * Declares an input stream. Use it as the `payload`, or as one field of a `Schema.Struct` payload. The
 * handler never sees this stream fail: if the stream breaks, the handler is interrupted.
 *
 * @category constructors
 */
export const input = <Item extends Schema.Top>(
  item: Item
): RpcSchema.Stream<Item, typeof Schema.Never> => RpcSchema.Stream(item, Schema.Never)

/**
 * Makes a service.
 *
 * - `payload`, `success`, `error`: schemas. Defaults: `Void`, `Void`, `Never`.
 * - `stream`: the handler returns a `Stream` of `success`. To receive a stream, see `input` and `file`.
 * - `callers`: which callers may use the service. Default `clients`, or `nodes` if the older option `access`
 *   is `internal`. `Access.ts` lists the values of both, and of `repeat`.
 * - `repeat`: whether a call with an unknown outcome is retried. Default `once`, which means no.
 * - `concurrency`: handlers that run at once on one node. Default 256. Use `cores` for work on native threads.
 *   For JavaScript that computes, see `Threads.layer`.
 * - `always`: the service is served in every node state and under any load, so it must be cheap. By default
 *   true only with `access: "internal"`.
 * - `waits`: the handler is a long poll without side effects. Its requests are admitted and counted as usual,
 *   but do not count as load, and a draining node immediately makes their callers retry elsewhere. Default
 *   `false`.
 * - `bodyBytesMax`: the size limit of a request body, if lower than the node's limit (16 MiB).
 * - `bytes`: the codec for `Client.sendData`, which calls a service with raw bytes. By default a `Uint8Array`
 *   passes unchanged and other types use JSON. For a stream, the codec applies to each item.
 * - `user`: each call must carry this `User`, which the handler can then read. With `Me.optional`, it may.
 * - `http`: the route at which a gateway serves it, such as `POST /articles/:slug/favorite`.
 * - `limit`: `{ calls: 5, per: "1 minute" }`, in the whole cloud, for each user or for each key that `by` takes
 *   from the payload, or `by: "address"`. Or a list of limits. A call beyond one fails with `TooManyCalls`.
 * - `middleware`: Effect's `RpcMiddleware`, which runs around the handler. The last is the outermost.
 * - `unknownFields`: `"ignore"` drops the fields that `payload` does not declare. By default, they fail the call.
 *
 * @category constructors
 */
export const make = <
  const Tag extends string,
  Payload extends Schema.Top = typeof Schema.Void,
  Success extends Schema.Top = typeof Schema.Void,
  Error extends Schema.Top = typeof Schema.Never,
  const IsStream extends boolean = false,
  U extends User.Any = never,
  M extends RpcMiddleware.AnyService = never
>(
  tag: Tag,
  options: {
    readonly payload?: Payload
    readonly success?: Success
    readonly error?: Error
    readonly stream?: IsStream
    readonly callers?: Callers
    readonly access?: AccessKind
    readonly repeat?: Repeat
    readonly concurrency?: Concurrency
    readonly always?: boolean
    readonly waits?: boolean
    readonly bodyBytesMax?: number
    readonly user?: U
    readonly http?: HttpRoute.Text
    readonly limit?: Limit.Limits<Payload["Type"]> | undefined
    readonly middleware?: ReadonlyArray<M>
    readonly unknownFields?: "ignore"
    readonly bytes?: Partial<
      JsonCodec.BytesCodec<
        Payload["Type"] | Stream.Success<PayloadStream<Payload["Type"]>>,
        Success["Type"]
      >
    >
  } = {}
): IsStream extends true
  ? Streaming<Tag, Payload, Success, Error, NoInfer<U>, NoInfer<M>>
  : Service<Tag, Payload, Success, Error, NoInfer<U>, NoInfer<M>> => {
  const payload = options.payload ?? Schema.Void
  const success = options.success ?? Schema.Void
  const error = options.error ?? Schema.Never
  if (typeof tag !== "string")
    throw new TypeError(`a service has a name: Service.make("Shout", { payload: Schema.String })`)
  if (![payload, success, error].every(Schema.isSchema))
    throw new TypeError(
      `payload, success and error of ${tag} must be schemas: Schema.String, and not String; Schema.Struct({ ... }), and not { ... }`
    )
  const issue = findInOptions(options) ?? Limit.issueOf(options.limit)
  if (issue !== undefined) throw new TypeError(`${tag}: ${issue}`)
  const { access = defaults.access, callers, middleware } = options
  const plain = Rpc.make(tag, { payload, success, error, stream: options.stream === true })
  const intercepted = (middleware ?? []).reduce<typeof plain>(
    (inner, each) => inner.middleware(each) as never,
    plain
  )
  const rpc = intercepted.annotate(OptionsAnnotation, {
    ...parsedOptions(tag, options),
    ...(options.limit && { limit: options.limit }),
    unknownFields: options.unknownFields,
    access,
    callers: callersOf({ access, callers }),
    repeat: options.repeat ?? defaults.repeat,
    concurrency: options.concurrency ?? defaults.concurrency,
    always: options.always ?? access === "internal",
    waits: options.waits ?? defaults.waits,
    bodyBytesMax: options.bodyBytesMax ?? defaults.bodyBytesMax,
    bytes: withDefaults(defaultBytesCodec(plain), options.bytes)
  })
  return withMethods(rpc as never, methodsOf) as never
}

const methodsOf = (service: Any) => ({
  toLayer: (handler: never, second?: unknown) => {
    refuseGuard(service._tag, second)
    noteHandler(service)
    return RpcGroup.make(service as Rpc.Rpc<string>).toLayerHandler(service._tag, handler)
  }
})
