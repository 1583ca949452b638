/**
 * Defines a named, schema-typed operation that CloudNodes offer.
 *
 * A service is an Effect `Rpc` with four facts that the cloud needs: who may call it, whether it
 * may be repeated, how many run at once, and how plain bytes become its payload. So it goes into
 * an `RpcGroup` like any other, and its handler is a Layer.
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
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import type * as Stream from "effect/Stream"
import type { AccessKind, Callers, Concurrency, Repeat } from "./Access.ts"
import * as Parts from "./codec/Parts.ts"
import * as JsonCodec from "./codec/JsonCodec.ts"

/**
 * What the cloud knows about a service besides its schemas.
 *
 * @category models
 * @since 0.1.0
 */
export interface ServiceOptions {
  readonly access: AccessKind
  /** Absent: as `access` says. */
  readonly callers?: Callers
  readonly repeat: Repeat
  readonly concurrency: Concurrency
  /** Answered in every state and under any load, and not counted by Stats. */
  readonly always: boolean
  /** Its handler mostly waits for something to happen. See `make`. */
  readonly waits: boolean
  /** Bytes of one body, if the service takes less than the node does. */
  readonly bodyBytesMax: number
  readonly bytes: JsonCodec.ServiceBytes
}

/**
 * The annotation that carries the options of a service.
 *
 * The default is the careful one: a plain `Rpc` in a group is public, is never repeated, and at
 * most 256 of its handlers run at once.
 *
 * @category references
 * @since 0.1.0
 */
export const OptionsAnnotation = Context.Reference<ServiceOptions | undefined>(
  "@distri/core/service/ServiceTraits",
  { defaultValue: () => undefined }
)

/** Matches the service `Database` by its key, because `rpc` does not import `database`. */
interface Database {
  readonly key: `@distri/core/database/Database,${string}`
}

/**
 * What a node gives to every handler, so that no layer has to provide it. To the types of Effect it is a
 * middleware; none runs.
 *
 * @category models
 */
export interface GivenByNode extends RpcMiddleware.AnyServiceWithProps {
  readonly error: typeof Schema.Never
  readonly requiredForClient: false
  readonly "~ClientError": never
  readonly Identifier: {
    readonly [RpcMiddleware.TypeId]: {
      readonly provides: Database
      readonly requires: never
      readonly error: typeof Schema.Never
      readonly clientError: never
    }
  }
}

/**
 * @category models
 * @since 0.1.0
 */
export interface Service<
  Tag extends string,
  Payload extends Schema.Top,
  Success extends Schema.Top,
  Error extends Schema.Top
> extends Rpc.Rpc<Tag, Payload, Success, Error, GivenByNode> {
  /** The layer that serves this service with `handler`. */
  readonly toLayer: <R>(
    handler: (payload: Payload["Type"]) => Effect.Effect<Success["Type"], Error["Type"], R>
  ) => Layer.Layer<Rpc.Handler<Tag>, never, Exclude<R, Scope.Scope | Database>>
}

/**
 * A service that gives a stream.
 *
 * @category models
 * @since 0.1.0
 */
export interface Streaming<
  Tag extends string,
  Payload extends Schema.Top,
  Item extends Schema.Top,
  Error extends Schema.Top
> extends Rpc.Rpc<Tag, Payload, RpcSchema.Stream<Item, Error>, typeof Schema.Never, GivenByNode> {
  /** The layer that serves this service with `handler`. */
  readonly toLayer: <R>(
    handler: (payload: Payload["Type"]) => Stream.Stream<Item["Type"], Error["Type"], R>
  ) => Layer.Layer<Rpc.Handler<Tag>, never, Exclude<R, Scope.Scope | Database>>
}

/** @category models */
export type Any = Rpc.AnyWithProps

/** Any service that gives a stream. @category models */
export type AnyStreaming = Any & { readonly successSchema: { readonly Type: AnyStream } }

/** The type a caller passes. @category models */
export type Payload<S extends Any> = S["payloadSchema"]["Type"]
/** The type a caller gets. @category models */
export type Success<S extends Any> = S["successSchema"]["Type"]
/** What the handler may fail with. @category models */
export type Error<S extends Any> = S["errorSchema"]["Type"]

/** An item of the stream that a service gives. @category models */
export type Item<S extends Any> = Stream.Success<StreamIn<Success<S>>>
/** The payload as a caller passes it: its stream may fail, and need services. @category models */
export type Sent<S extends Any> = [StreamOf<Payload<S>>] extends [never]
  ? Payload<S>
  : Payload<S> extends AnyStream
    ? Loose<Payload<S>>
    : { readonly [Field in keyof Payload<S>]: Loose<Payload<S>[Field]> }
/** What a call that streams may fail with: errors of the handler, and of the stream in `P`. @category models */
export type StreamError<S extends Any, P> =
  | Error<S>
  | Stream.Error<StreamIn<Success<S>> | StreamOf<P>>
/** What the stream in the payload `P` needs. @category models */
export type StreamServices<P> = Stream.Services<StreamOf<P>>

type AnyStream = Stream.Stream<unknown, unknown, unknown>
type StreamIn<A> = 0 extends 1 & A ? never : Extract<A, AnyStream>
type StreamOf<P> = P extends AnyStream ? P : P extends object ? StreamAt<P, keyof P> : never
type StreamAt<P, Field extends keyof P> = Field extends unknown ? StreamIn<P[Field]> : never
type Loose<A> = A extends Stream.Stream<infer Item> ? Stream.Stream<Item, unknown, unknown> : A

/**
 * A stream that a service takes: as its `payload`, or as one field of a `Schema.Struct` that is its payload.
 * To the handler it never fails: if it breaks, the handler is interrupted.
 *
 * @category constructors
 * @since 0.1.0
 */
export const input = <Item extends Schema.Top>(
  item: Item
): RpcSchema.Stream<Item, typeof Schema.Never> => RpcSchema.Stream(item, Schema.Never)

/**
 * Makes a service.
 *
 * - `payload`, `success`, `error`: schemas; default `Void`, `Void`, `Never`.
 * - `stream`: the handler gives a `Stream` of `success`. To take one, see `input`.
 * - `callers`: who may call it; default `clients`. `access` is the older word for it, and gives way.
 * - `repeat`: default `once`, the careful one.
 * - `concurrency`: handlers that run at once on one node; default 256. Use `cores` for work that
 *   keeps the processor busy.
 * - `always`: answered in every state and under any load, so it must be cheap. Default: only for
 *   internal services.
 * - `waits`: its handler waits for something to happen, and has no effect. It is admitted and
 *   counted as others, but is no load, and a node that stops hands its requests back while they
 *   wait. Default `false`.
 * - `bodyBytesMax`: bytes of one body, if less than the node takes (16 MiB).
 * - `bytes`: how `sendData` reaches it. Default: bytes as they are for a `Uint8Array`, else JSON. Of a
 *   stream it turns each item.
 *
 * @category constructors
 * @since 0.1.0
 */
export const make = <
  const Tag extends string,
  Payload extends Schema.Top = typeof Schema.Void,
  Success extends Schema.Top = typeof Schema.Void,
  Error extends Schema.Top = typeof Schema.Never,
  const IsStream extends boolean = false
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
    readonly bytes?: Partial<
      JsonCodec.Of<Payload["Type"] | Stream.Success<StreamOf<Payload["Type"]>>, Success["Type"]>
    >
  } = {}
): IsStream extends true
  ? Streaming<Tag, Payload, Success, Error>
  : Service<Tag, Payload, Success, Error> => {
  const payload = options.payload ?? Schema.Void
  const success = options.success ?? Schema.Void
  const error = options.error ?? Schema.Never
  if (typeof tag !== "string")
    throw new TypeError(`a service has a name: Service.make("Shout", { payload: Schema.String })`)
  if (![payload, success, error].every(Schema.isSchema))
    throw new TypeError(
      `payload, success and error of ${tag} are schemas: Schema.String, and not String; Schema.Struct({ ... }), and not { ... }`
    )
  const { access = "public", callers } = options
  const plain = Rpc.make(tag, { payload, success, error, stream: options.stream === true })
  const rpc = plain.annotate(OptionsAnnotation, {
    access,
    callers: callersOf({ access, callers }),
    repeat: options.repeat ?? "once",
    concurrency: options.concurrency ?? 256,
    always: options.always ?? access === "internal",
    waits: options.waits ?? false,
    bodyBytesMax: options.bodyBytesMax ?? Infinity,
    bytes: { ...bytesOf(plain), ...options.bytes }
  })
  const toLayer = (handler: (payload: unknown) => Effect.Effect<unknown, unknown, unknown>) =>
    RpcGroup.make(rpc).toLayerHandler(tag, handler as never)
  return Object.assign(rpc, { toLayer }) as never
}

/**
 * The options of any `Rpc`, with the careful defaults for one that was not made here.
 *
 * @category getters
 * @since 0.1.0
 */
export const optionsOf = (service: Any): ServiceOptions =>
  Context.get(service.annotations, OptionsAnnotation) ?? {
    access: "public",
    repeat: "once",
    concurrency: 256,
    always: false,
    waits: false,
    bodyBytesMax: Infinity,
    bytes: bytesOf(service)
  }

const bytesOf = (service: Any) => {
  const { input, output, payload, success } = Parts.of(service)
  return JsonCodec.fromSchemas(input ?? payload, output ?? success)
}

/**
 * Who may call a service with these options.
 *
 * @category getters
 */
export const callersOf = ({
  access,
  callers
}: {
  readonly access: AccessKind
  readonly callers?: Callers | undefined
}): Callers => callers ?? (access === "internal" ? "nodes" : "clients")

/** @deprecated Use `ServiceOptions`. */
export type Traits = ServiceOptions
/** @deprecated Use `OptionsAnnotation`. */
export const ServiceTraits = OptionsAnnotation
/** @deprecated Use `optionsOf`. */
export const traits = optionsOf
