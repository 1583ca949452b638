/** The interface of an injectable fault. */
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NatsCluster } from "../../../../harness/nats/NatsCluster.ts"
import type { Random } from "../../../../simulation/src/random/Random.ts"
import type { Cloud } from "../Cloud.ts"
import type { PostgresServers } from "../PostgresServers.ts"
import type { Network } from "../../../../harness/relay/Network.ts"
import type { Volume } from "../Volume.ts"
import type { WallClock } from "../WallClock.ts"

/** The target of the faults. */
export interface Victim {
  readonly cloud: Cloud
  readonly network: Network
  /** The servers that keep the log, if the nodes do not. */
  readonly nats: NatsCluster | undefined
  /** The servers that keep the documents, if the nodes do not. */
  readonly postgres: PostgresServers | undefined
  /** The log is on disks, so the nodes may all lose what they have in memory. */
  readonly hasDisk: boolean
  /** The node that comes and goes. */
  readonly spare: string
  readonly volumes: ReadonlyMap<string, Volume>
  readonly clocks: ReadonlyMap<string, WallClock>
}

/** One randomly chosen fault. */
export interface Drawn {
  /** A description for the output. */
  readonly what: string
  /** No other fault touches these meanwhile. */
  readonly nodes: ReadonlyArray<string>
  /** Injects the fault, waits, and removes it. `missed`: it found no moment to happen, and does not count. */
  readonly run: Effect.Effect<void | "missed", never, Scope.Scope>
}

export interface Fault {
  readonly kind: string
  /** The relative probability of this kind. */
  readonly weight: number
  /**
   * For faults that destroy a copy of the data. Such a fault starts only in a healthy cloud, and no other
   * fault starts until the cloud has recovered.
   */
  readonly isAlone: boolean
  /** Chooses a fault for some of the `free` nodes, or `undefined` if none applies now. */
  readonly draw: (
    victim: Victim,
    random: Random,
    free: ReadonlyArray<string>
  ) => Effect.Effect<Drawn | undefined>
}

export const seconds = (random: Random, low: number, high: number): number =>
  Math.round(random.between(low, high) * 10) / 10

export const list = (names: ReadonlyArray<string>): string => names.join(", ")
