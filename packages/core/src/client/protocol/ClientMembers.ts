/** The members of a `Client`, which the files of `client` implement. */
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Latch from "effect/Latch"
import type { Stats } from "@distri/features/monitoring/Stats"
import type * as Collection from "@distri/database/collection/Collection"
import type { CollectionClient } from "@distri/database/collection/CollectionClient"
import type { Documents, Queries } from "@distri/database/protocol/Documents"
import type { RunTransaction } from "@distri/database/collection/Transaction"
import type * as Query from "@distri/functions/Query"
import type { NodeTable, NodeView } from "@distri/rpc/nodes/NodeTable"
import type { Placement } from "@distri/rpc/nodes/Placement"
import type * as Service from "@distri/rpc/service/Service"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type * as Address from "@distri/rpc/transport/Address"
import type { CallError, StreamError } from "@distri/rpc/calls/CallError"
import type { CallOptions, SendOptions } from "@distri/rpc/calls/CallOptions"
import type { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import type { RunCall } from "@distri/rpc/calls/call"

/** A call by name, with bytes or a stream of bytes. `Rest`: the parameters after `data`. @category models */
export interface SendData<Rest extends ReadonlyArray<unknown>> {
  <E, R>(
    data: Stream.Stream<Uint8Array, E, R>,
    ...rest: Rest
  ): Effect.Effect<Uint8Array, E | StreamError, R>
  (data: Uint8Array, ...rest: Rest): Effect.Effect<Uint8Array, CallError>
}

/** The members of a client that follow queries. @category models */
export interface LiveQueries {
  /**
   * The result of a query as it is now, and again whenever it has changed. Continues on another node if its
   * node is lost. The live queries of one client advance together, from one version to the next.
   */
  readonly live: <Q extends Query.Any>(
    query: Q,
    payload: Service.Payload<Q>
  ) => Stream.Stream<Query.Result<Service.Success<Q>>, Service.Error<Q> | CallError>

  /**
   * Like `live`, for bindings to user interfaces. Lasts until the scope closes, even if the query fails.
   * `onChange` is called synchronously, after all subscriptions of this client have their new result.
   */
  readonly subscribe: <Q extends Query.Any>(
    query: Q,
    payload: Service.Payload<Q>,
    onChange: (
      result: Result.Result<Query.Result<Service.Success<Q>>, Service.Error<Q> | CallError>
    ) => void
  ) => Effect.Effect<
    Query.Subscription<Service.Success<Q>, Service.Error<Q> | CallError>,
    never,
    Scope.Scope
  >

  /**
   * Completes when each subscription of this client has a result that contains every write that was
   * acknowledged before this began, also if no result has changed. Waits while the cloud is unreachable.
   */
  readonly synced: Effect.Effect<void>
}

/**
 * What `yield* Client` returns. Use it as the type of a parameter: in `Client["Service"]`, the members of
 * `LiveQueries` are optional.
 *
 * @category models
 */
export type FullClient = Omit<ClientMembers, keyof LiveQueries> & LiveQueries

/** @category models */
export interface ClientMembers {
  /** Calls a service by type. Fails with its typed errors, or with a `CallError`. */
  readonly call: <S extends Service.Any>(
    service: S,
    payload: Service.Payload<S>,
    options?: CallOptions
  ) => Effect.Effect<Service.Success<S>, Service.Error<S> | CallError>

  /** Calls a service that returns a stream, and may take one. Each run of the stream is one call. */
  readonly stream: <S extends Service.AnyStreaming, P extends Service.CallerPayload<S>>(
    service: S,
    payload: P,
    options?: CallOptions
  ) => Stream.Stream<
    Service.Item<S>,
    Service.StreamError<S, P> | StreamError,
    Service.StreamServices<P>
  >

  /** `Client.layer` provides the members of `LiveQueries`. A program's own client may omit them. */
  readonly live?: LiveQueries["live"]
  readonly subscribe?: LiveQueries["subscribe"]
  readonly synced?: LiveQueries["synced"]

  /** Calls a service that takes a stream and returns one result. */
  readonly upload: <S extends Service.Any, P extends Service.CallerPayload<S>>(
    service: S,
    payload: P,
    options?: CallOptions
  ) => Effect.Effect<
    Service.Success<S>,
    Service.StreamError<S, P> | StreamError,
    Service.StreamServices<P>
  >

  /**
   * Calls a service by name. The service defines the format of `data` and of the reply. For a service that
   * takes a stream, `data` is a stream of its items.
   */
  readonly sendData: SendData<[service: string, options?: SendOptions]>

  /** As `sendData`, with parameters: `sendDataWithParams(json, "AddDocument", ["catalog"])`. */
  readonly sendDataWithParams: SendData<
    [service: string, params: ReadonlyArray<string>, options?: SendOptions]
  >

  /** As `sendData`, for a service that returns a stream. */
  readonly streamData: <E = never, R = never>(
    data: Uint8Array | Stream.Stream<Uint8Array, E, R>,
    service: string,
    options?: SendOptions & { readonly params?: ReadonlyArray<string> }
  ) => Stream.Stream<Uint8Array, E | StreamError, R>

  /** The document database, without types. */
  readonly documents: Documents<CallError> & Queries<CallError>

  /** A collection of the database, typed by its schema. */
  readonly collection: <S extends Collection.DocumentSchema>(
    collection: Collection.Collection<string, S>
  ) => CollectionClient<S, CallError>

  /** Runs a function as a serializable transaction; see `database/collection/Transaction.ts`. */
  readonly transaction: RunTransaction<CallError>

  /** Fetches the stats of all known nodes in parallel. Returns one entry per node, keyed by its address. */
  readonly collectStats: Effect.Effect<ReadonlyMap<string, Result.Result<Stats, CallError>>>

  /** Adds a node's address to those that the client may dial, like a further seed. */
  readonly registerNode: (address: Address.Address) => Effect.Effect<void>

  /**
   * The latest report (`UpdateInfo`) and status (up, suspect or down) of each node. Emits the current
   * value, then again after every change.
   */
  readonly nodes: Stream.Stream<ReadonlyMap<NodeId, NodeView>>
}

/** `Client.layer` documents them. @category models */
export interface ClientOptions {
  readonly seeds: ReadonlyArray<string>
  readonly cluster?: string
  readonly warm?: number
  readonly timeCalls?: boolean
  readonly operator?: boolean
  readonly name?: string
  readonly placement?: Layer.Layer<Placement, never, NodeTable>
}

export type DatabaseMembers = Pick<FullClient, "documents" | "transaction" | "collection">

/** What the other members are made of. */
export interface Internals {
  readonly runCall: RunCall
  readonly call: Call
  readonly callDetailed: CallDetailed
  /** Opened when the program adds an address. */
  readonly nodeRegistered: Latch.Latch
}

export type MakeOthers<A> = (
  internals: Internals
) => Effect.Effect<A, never, ConnectionPool | NodeTable | SecureRandom.SecureRandom | Scope.Scope>

/** `Client.call`. */
export type Call = <S extends Service.Any>(
  service: S,
  payload: Service.Payload<S>,
  options?: CallOptions
) => Effect.Effect<Service.Success<S>, Service.Error<S> | CallError>

/** A reply. If an earlier attempt of the call may have run, `unknownOutcome` is that attempt's error. */
export interface DetailedReply<S extends Service.Any> {
  readonly value: Service.Success<S>
  readonly unknownOutcome: CallError | undefined
}

/** Like `Call`, but also reports whether an earlier attempt may have run. */
export type CallDetailed = <S extends Service.Any>(
  service: S,
  payload: Service.Payload<S>,
  options?: CallOptions
) => Effect.Effect<DetailedReply<S>, Service.Error<S> | CallError>
