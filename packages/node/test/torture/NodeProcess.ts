/** Starts one node as a child process, and sends it signals. */
import type { Address } from "@distri/rpc/transport/Address"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { fileURLToPath } from "node:url"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"
import { formatRoutes, type Routes } from "../../../harness/relay/RelayedTransport.ts"

export interface Place {
  readonly address: Address
  /** The other nodes. */
  readonly seeds: ReadonlyArray<Address>
  /** Where it keeps its part of the log. None: in memory. */
  readonly data?: string | undefined
  /** The NATS servers that keep the log instead. */
  readonly nats?: string | undefined
  /** The PostgreSQL server that keeps the documents instead. */
  readonly postgres?: string | undefined
  readonly routes?: Routes
  /** The node's output is appended to this file. Default: discarded. */
  readonly logFile?: string | undefined
  readonly environment?: Readonly<Record<string, string>>
}

export interface NodeProcess {
  readonly pid: number
  /** It serves, and has its vote. */
  readonly ready: Effect.Effect<void>
  /** How it ended: `status 0`, `signal SIGKILL`. */
  readonly ended: Effect.Effect<string>
  readonly hasEnded: () => boolean
  readonly signal: (signal: NodeJS.Signals) => Effect.Effect<void>
  /** Makes the node give up its vote permanently and exit. */
  readonly leave: Effect.Effect<void>
}

const program = fileURLToPath(new URL("node.ts", import.meta.url))

const argumentsOf = ({ address, data, nats, postgres, routes = new Map(), seeds }: Place) => [
  "--listen",
  address,
  ...seeds.flatMap((seed) => ["--seed", seed]),
  ...(data === undefined ? [] : ["--data", data]),
  ...(nats === undefined ? [] : ["--nats", nats]),
  ...(postgres === undefined ? [] : ["--postgres", postgres]),
  ...formatRoutes(routes).flatMap((route) => ["--route", route])
]

/** It is killed when the scope closes, whatever state it is in. */
export const start = (place: Place): Effect.Effect<NodeProcess, never, Scope.Scope> =>
  Effect.map(
    ProgramProcess.start({
      file: program,
      args: argumentsOf(place),
      logFile: place.logFile,
      environment: place.environment
    }),
    // The end of the process may come first.
    ({ send, ...started }) => ({ ...started, leave: send("leave") })
  )
