/** Controls a child process (`logNode.ts`) that runs log nodes, one after the other. */
import { ClusterId } from "@distri/log/protocol/ReplicatedLog"
import type { Address } from "@distri/rpc/transport/Address"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { fileURLToPath } from "node:url"
import { hasEnded, type Launched, withChannel } from "../../../harness/launch.ts"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"

export const cluster = ClusterId.make("laws")

/** Where the next node is. */
export interface Place {
  readonly listen: Address
  /** The other nodes. */
  readonly seeds: ReadonlyArray<Address>
  /** Where it keeps its part of the log. None: in memory. */
  readonly data?: string
  readonly retainedMaxBytes?: number
}

export type Order = Place | "begin" | "close"

export interface LogProcess {
  /** Listens for the next node, once the previous one has stopped. Dies if the process cannot listen. */
  readonly listen: (place: Place) => Effect.Effect<void>
  /** Starts that node. If all nodes are listening already, they find each other immediately. */
  readonly begin: Effect.Effect<void>
  /** Closes the node's log, which answers pending calls. Does nothing if it is closed already. */
  readonly close: Effect.Effect<void>
  /** As `kill -9` does. Waits until it is gone. */
  readonly kill: Effect.Effect<void>
  readonly hasEnded: () => boolean
}

const program = fileURLToPath(new URL("logNode.ts", import.meta.url))

const make = ({ child, nextMessage, stop }: Launched): LogProcess => {
  const order = (order: Order) =>
    Effect.suspend(() => {
      // The process may exit first.
      if (child.connected) child.send(order, () => {})
      return Effect.isSuccess(Effect.tryPromise(nextMessage))
    })

  const mustDo = (wanted: Order) =>
    Effect.flatMap(order(wanted), (isDone) =>
      isDone ? Effect.void : Effect.die("a process of the log has ended by itself")
    )

  return {
    listen: mustDo,
    begin: mustDo("begin"),
    close: Effect.asVoid(order("close")),
    kill: Effect.asVoid(Effect.promise(stop)),
    hasEnded: () => hasEnded(child)
  }
}

/** It is killed when the scope closes. */
export const start: Effect.Effect<LogProcess, never, Scope.Scope> = Effect.map(
  ProgramProcess.startCommand(process.execPath, [program], { stdio: withChannel }),
  make
)
