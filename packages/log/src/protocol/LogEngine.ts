/**
 * A log that other servers keep, in place of the embedded one. `@distri/jetstream` and
 * `@distri/postgres` implement it, and the option `engine` of `CloudNode` takes it.
 *
 * The nodes of such a cloud have no vote and store nothing. The engine elects one of them as leader, to run
 * the singleton tasks: expiry, snapshots, the node list and the reservations of transactions. This leader
 * does not order entries, so safety does not depend on there being exactly one.
 */
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type { Address } from "@distri/rpc/transport/Address"
import type { ClusterId, ReplicatedLog } from "./ReplicatedLog.ts"

/** @category models */
export interface EngineStatus {
  /** Undefined if no node is known to lead, for example after the leader has resigned. */
  readonly leader: { readonly node: string; readonly address: Address } | undefined
  /** Grows with each new leader. */
  readonly term: number
  /** The highest index known to be committed. */
  readonly commit: number
  /** How many more of the engine's servers can fail before writes stop. Negative during an outage. */
  readonly faultTolerance: number
}

/** The primary server of an engine and its standbys. A wire format that cannot gain fields. @category schemas */
export const EngineServers = Schema.Struct({
  engine: Schema.String,
  version: Schema.String,
  /** Without credentials. */
  address: Schema.String,
  /** Why the node cannot use the server now, and the cure. */
  problem: Schema.optionalKey(Schema.String),
  /** How many standbys must have a write before it is acknowledged. */
  standbysNeeded: Schema.Number,
  /** The server may hide `state` and `lagBytes` from the node. */
  standbys: Schema.Array(
    Schema.Struct({
      name: Schema.String,
      /** Whether it can be one of those that are needed. */
      isSynchronous: Schema.Boolean,
      state: Schema.optionalKey(Schema.String),
      /** What it has yet to apply. */
      lagBytes: Schema.optionalKey(Schema.Number)
    })
  )
})
/** @category models */
export type EngineServers = typeof EngineServers.Type

/** @category services */
export class LogEngine extends Context.Service<
  LogEngine,
  {
    readonly log: ReplicatedLog["Service"]
    readonly status: Effect.Effect<EngineStatus>
    /** For `distri nodes`, the dashboard and the metrics. Absent if the engine has no primary. */
    readonly servers?: () => EngineServers
    /** Gives up the leadership, if this node has it, and never takes it again. */
    readonly resign: Effect.Effect<void>
    /** While the node is set aside, it does not lead. Needless if the engine keeps the documents. */
    readonly setAside?: (isAside: boolean) => void
  }
>()("@distri/core/log/LogEngine") {}

/**
 * The node that uses the engine: its cloud's name, its own name and its address. `CloudNode` provides it.
 *
 * @category services
 */
export class EngineNode extends Context.Service<
  EngineNode,
  {
    readonly cluster: ClusterId
    readonly node: string
    readonly address: Address
    /** The collections that the node needs in memory, even if the engine keeps the documents. */
    readonly resident?: ReadonlyArray<string>
    /** If the engine keeps the documents: how many one scan of a write may examine. */
    readonly scanMax?: number
    /** If false, the node never takes the leadership. Default true. */
    readonly mayLead?: boolean
    /** The engine runs this before it creates an empty database. It dies if the cloud has had data. */
    readonly beforeEmptyStart?: Effect.Effect<void> | undefined
  }
>()("@distri/core/log/EngineNode, which CloudNode.layer provides to its option engine") {}

/** The type of the option `engine` of `CloudNode`. @category layers */
export type EngineLayer<E = never> = Layer.Layer<
  LogEngine,
  E,
  EngineNode | SecureRandom.SecureRandom
>
