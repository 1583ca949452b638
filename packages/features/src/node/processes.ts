/**
 * Tells whether the process of a node has exited: another one runs under its name, or its connection has broken and
 * its host refuses a new one. Silence shows nothing, since the process may be paused or cut off.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NameRegistry } from "@distri/rpc/nodes/NameRegistry"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { Address } from "@distri/rpc/transport/Address"
import { Transport } from "@distri/rpc/transport/Transport"

export interface Processes {
  /** The id of this process, `INCARNATION@NODE`. It is stored. */
  readonly self: string
  /** False in any doubt. While the node is connected, this does no I/O. */
  readonly hasExited: (id: string) => Effect.Effect<boolean>
}

/** Undefined outside a node. */
export const makeProcesses: Effect.Effect<Processes | undefined, never, ConnectionPool> =
  Effect.gen(function* () {
    const pool = yield* ConnectionPool
    const services = Option.all([
      yield* Effect.serviceOption(NameRegistry),
      yield* Effect.serviceOption(NodeTable),
      yield* Effect.serviceOption(Transport)
    ])
    if (Option.isNone(services)) return undefined
    const [{ self }, { nodes }, transport] = services.value

    // Not through the pool, which repeats an old error during its backoff.
    const isRefused = (address: string) =>
      Effect.scoped(transport.dial(address as Address)).pipe(
        Effect.match({ onSuccess: () => false, onFailure: (error) => error.isRefused === true }),
        Effect.timeoutOrElse({ duration: "1 second", orElse: () => Effect.succeed(false) })
      )

    const hasExited = (id: string) =>
      Effect.suspend(() => {
        const at = id.indexOf("@")
        const [incarnation, node] = [Number(id.slice(0, at)), id.slice(at + 1) as NodeId]
        if (node === self.node) return Effect.succeed(incarnation !== self.incarnation)
        const view = SubscriptionRef.getUnsafe(nodes).get(node)
        if (view?.status === "up") return Effect.succeed(view.info.incarnation > incarnation)
        return view?.info.incarnation === incarnation && !pool.connected().has(node)
          ? isRefused(view.info.address)
          : Effect.succeed(false)
      })
    return { self: `${self.incarnation}@${self.node}`, hasExited }
  })
