/**
 * A `Client` for code without Effect: its effects are promises, and its streams are async iterables.
 *
 * ```ts
 * await using cloud = await connect()
 * await cloud.as(Me, { id: "ada" }).call(Post, { room: "red", text: "hi" })
 * for await (const { value } of cloud.live(Rooms)) console.log(value)
 * ```
 *
 * A promise rejects, and a loop throws, with the typed error itself.
 */
/// <reference lib="esnext.disposable" preserve="true" />
import type * as Layer from "effect/Layer"
import type * as Schema from "effect/Schema"
import type * as Stream from "effect/Stream"
import type { CallError } from "@distri/rpc/calls/CallError"
import type * as Core from "@distri/core/Client"
import type { Stats } from "@distri/features/monitoring/Stats"
import type { Collection, DocumentSchema } from "@distri/database/collection/schema/Definition"
import type { TransactionOptions } from "@distri/database/collection/Transaction"
import type * as Query from "@distri/functions/Query"
import type { NodeView } from "@distri/rpc/nodes/NodeTable"
import type { BlobLike, OnlyFile } from "@distri/rpc/service/files"
import type * as Service from "@distri/rpc/service/Service"
import type * as User from "@distri/rpc/service/User"
import type { CallOptions as OptionsOfCall } from "@distri/rpc/calls/CallOptions"
import type {
  Abortable,
  CloudCollection,
  CloudDocuments,
  CloudTransaction
} from "./CloudDatabase.ts"

/** A connection goes to nodes, to a gateway, or through a layer. Give the options of one. @category models */
export interface ConnectOptions {
  /** Nodes: the addresses to dial first. Default: `DISTRI_NODES`, or else `127.0.0.1:7400`. */
  readonly seeds?: ReadonlyArray<string> | undefined
  /** Nodes: the path of a key file, or its contents. Default: `DISTRI_KEY`. */
  readonly key?: string | undefined
  /** Nodes without a key, such as under `distri dev`: the name of the client key that this client stands for. */
  readonly name?: string | undefined
  /** Nodes: connect only to a cloud with this name. Default: any. */
  readonly cluster?: string | undefined
  /** For a script with the cloud key: it may use all documents, whatever the rules. */
  readonly operator?: boolean | undefined
  /** Nodes: the number of connections kept open. Default 2. */
  readonly warm?: number | undefined

  /** A gateway: its URL, such as `location.origin`. */
  readonly url?: string | URL | undefined
  /** A gateway: the credential for its `authenticate`. A function gives the current one, and is asked often. */
  readonly token?:
    | string
    | (() => string | null | undefined | PromiseLike<string | null | undefined>)
    | undefined
  /** A gateway: with `false`, mutations run side by side, and not in the order of their calls. */
  readonly ordered?: boolean | undefined

  /** Any client, such as `TestCloud.layer(app)`. All calls run with the services that it provides. */
  readonly layer?: Layer.Layer<Core.Client, unknown> | undefined
}

/** @category models */
export type Connect = (options?: ConnectOptions) => Promise<Connection>

/** Keeps the process alive until it is closed. @category models */
export interface Connection extends Cloud, AsyncDisposable {
  /** Disconnects. Live queries and watches end; anything else that still runs rejects. */
  readonly close: () => Promise<void>
}

/** @category models */
export interface LiveOptions extends Abortable {
  /** For middleware. */
  readonly headers?: Readonly<Record<string, string>> | undefined
}

/** @category models */
export interface CallOptions extends OptionsOfCall, LiveOptions {}

/** @category models */
export interface Cloud {
  /** Calls a service that returns one result. In place of a stream, the payload has any iterable. */
  readonly call: {
    <S extends Service.Any>(
      service: S,
      ...rest: Arguments<S, CallOptions>
    ): Promise<Service.Success<S>>
    /** By name, with JSON. A typed error of the service is the `error` of a `ServiceError`. */
    (service: string, payload?: Schema.Json, options?: CallOptions): Promise<unknown>
  }

  /** Calls a service that returns a stream. Each loop is one call, which `break` cancels. */
  readonly stream: {
    <S extends Service.AnyStreaming>(
      service: S,
      ...rest: Arguments<S, CallOptions>
    ): AsyncIterable<Service.Item<S>>
    (service: string, payload?: Schema.Json, options?: CallOptions): AsyncIterable<unknown>
  }

  /** The result of a query, and again whenever it has changed. A slow loop skips to the latest. */
  readonly live: <Q extends Query.Any>(
    query: Q,
    ...rest: Arguments<Q, LiveOptions>
  ) => AsyncIterable<Query.Result<Service.Success<Q>>>

  /** Waits until the results of `live` contain every write that has been acknowledged. */
  readonly synced: (options?: Abortable) => Promise<void>

  /** The same connection, whose calls and live queries are made for `user`. */
  readonly as: <Name extends string, A>(kind: User.User<Name, A>, user: NoInfer<A>) => Cloud

  /** Calls a service by name. The service defines the format of `data` and of the reply. */
  readonly sendData: (data: Data, service: string, options?: CallOptions) => Promise<Uint8Array>

  /** As `sendData`, with parameters. */
  readonly sendDataWithParams: (
    data: Data,
    service: string,
    params: ReadonlyArray<string>,
    options?: CallOptions
  ) => Promise<Uint8Array>

  /** As `sendData`, for a service that returns a stream. */
  readonly streamData: (
    data: Data,
    service: string,
    options?: CallOptions & { readonly params?: ReadonlyArray<string> }
  ) => AsyncIterable<Uint8Array>

  /** A collection of the database, typed by its schema. */
  readonly collection: <S extends DocumentSchema>(
    collection: Collection<string, S>
  ) => CloudCollection<S>

  /** The database, without types. */
  readonly documents: CloudDocuments

  /** Runs `body` as a serializable transaction. It may run several times, so it must act only through `tx`. */
  readonly transaction: <A>(
    body: (tx: CloudTransaction) => A | PromiseLike<A>,
    options?: TransactionOptions & Abortable
  ) => Promise<A>

  /** The stats of each known node, or why it gave none, by its address. */
  readonly collectStats: (options?: Abortable) => Promise<ReadonlyMap<string, Stats | CallError>>

  /** The latest report and status of each node, and again after every change. */
  readonly nodes: (options?: Abortable) => AsyncIterable<ReadonlyMap<string, NodeView>>
}

/** Bytes, or the items for a service that takes a stream. */
type Data = Uint8Array | Items<Uint8Array>

type Items<A> = Iterable<A> | AsyncIterable<A>

type Arguments<S extends Service.Any, Options> =
  undefined extends Service.Payload<S>
    ? [payload?: Service.Payload<S>, options?: Options]
    : [payload: WithItems<Service.Payload<S>>, options?: Options]

type WithItems<Payload> = Payload extends AnyStream | OnlyFile<Payload>
  ? ItemsOr<Payload>
  : [Extract<Payload[keyof Payload], AnyStream | Service.StreamedFile>] extends [never]
    ? Payload
    : { readonly [Field in keyof Payload]: ItemsOr<Payload[Field]> }

type ItemsOr<A> =
  A extends Stream.Stream<infer Item, unknown, unknown>
    ? Items<Item>
    : A extends Service.StreamedFile
      ? | BlobLike
        | {
            readonly name: string
            readonly type: string
            readonly bytes: Uint8Array | Items<Uint8Array>
          }
      : A

type AnyStream = Stream.Stream<unknown, unknown, unknown>
