/** What a node needs from its cloud to compare its replica with the others, and to replace it. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { Vote } from "../pure/Majority.ts"

export interface Poll {
  /** The names of the nodes that decide (`Majority.panelOf`). */
  readonly panel: ReadonlyArray<string>
  /** Of the other nodes on the panel that have answered, follow the same log, and are not damaged. */
  readonly votes: ReadonlyArray<Vote>
  /** The nodes to take a snapshot from, if their replica is beyond doubt. The best comes first. */
  readonly preferred: ReadonlyArray<string>
}

export interface OtherReplicas {
  /** The name of this node. */
  readonly self: string
  readonly poll: Effect.Effect<Poll>
  /** Streams a new snapshot of `node`, which has every write that was acknowledged before. */
  readonly download: (node: string) => Stream.Stream<Uint8Array, Unavailable>
  /** Whether this node has snapshots of its own, from which it restarts and which it may pass on. */
  readonly keepsSnapshots: Effect.Effect<boolean>
  /** `LogMember.setAside`. */
  readonly setAside: (isAside: boolean) => Effect.Effect<void>
}

/** `CloudNode` provides this. The default is for a database outside a cloud. */
export const OtherReplicas = Context.Reference<OtherReplicas>(
  "@distri/core/database/OtherReplicas",
  {
    defaultValue: () => ({
      self: "local",
      poll: Effect.succeed({ panel: ["local"], votes: [], preferred: [] }),
      download: () => Stream.fail(new Unavailable({ reason: "NoQuorum" })),
      keepsSnapshots: Effect.succeed(false),
      setAside: () => Effect.void
    })
  }
)
