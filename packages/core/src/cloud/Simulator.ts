/** Lets a node, gateway or client notice that it runs in the simulator, whichever layers of the program hide it. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import type { Load } from "@distri/rpc/base/Load"
import type { Transport } from "@distri/rpc/transport/Transport"
import type * as Service from "@distri/rpc/service/Service"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { Stats } from "@distri/features/monitoring/Stats"
import type { CloudNodeOptions } from "./options/CloudNodeOptions.ts"

/** Starts a gateway, with the `Client` and the platform of its fiber. A name is as in `POST /hooks/:id`. */
export type OpenRoutes = Effect.Effect<
  {
    readonly names: ReadonlyArray<string>
    readonly send: (
      path: string,
      init: object
    ) => Promise<{ readonly status: number; text(): Promise<string> }>
  },
  never,
  Scope.Scope
>

/** What the simulator knows of the node on one machine. It decides by this which faults the cloud survives. */
export interface Simulator {
  /** Set by the simulator: takes the place of the default of `shardsPerGroup` (SIM68). */
  shardsPerGroup?: number | undefined
  /** Set when the node begins to start. */
  options?: CloudNodeOptions
  services?: ReadonlyMap<string, Service.Any>
  /** The names of the services that its gateway exposes, if the program says. */
  exposed?: ReadonlySet<string>
  /** Set by an `App` that has routes. */
  openRoutes?: OpenRoutes | undefined
  /** `Integrity.findProblem`. */
  findReplicaProblem?: (() => string | undefined) | undefined
  /** Lets the workers of queues notice at once that the clock was set ahead. */
  wakeWorkers?: () => void
  /** Set when it has started. */
  node?: { readonly node: NodeId; readonly stats: Effect.Effect<Stats> }
  context?: Context.Context<never>
}

export const Simulator = Context.Reference<Simulator | undefined>("@distri/core/cloud/Simulator", {
  defaultValue: () => undefined
})

/** Adds to what the simulator knows of the running fiber's node. Outside the simulator, it does nothing. */
export const tellSimulator = (facts: Simulator): void =>
  void Object.assign(Fiber.getCurrent()?.getRef(Simulator) ?? {}, facts)

/** Undefined outside the simulator. */
export const simulatedShards = (): number | undefined =>
  Fiber.getCurrent()?.getRef(Simulator)?.shardsPerGroup

/** What code outside of any fiber needs to start one in a simulated process. */
export interface SimulatedProcess {
  /** Its scheduler, clock, random numbers and loggers. */
  readonly context: Context.Context<never>
  readonly platform: Layer.Layer<Transport | Load | SecureRandom.SecureRandom>
}

/** The simulator replaces `current`. It then returns the simulated process whose code is running, if any. */
export const simulatedProcess = { current: (): SimulatedProcess | undefined => undefined }
