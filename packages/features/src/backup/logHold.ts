/**
 * Keeps the database of a node that became ready without a leader unavailable until `staleCheck.ts` has ended (CB25).
 * Otherwise the requests that wait for a leader would be served first.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { ReplicatedLog, Unavailable } from "@distri/log/protocol/ReplicatedLog"

export interface LogHold {
  isHeld: boolean
}

export const IsExempt = Context.Reference("@distri/core/IsExempt", { defaultValue: () => false })

const noLeader = Effect.fail(new Unavailable({ reason: "NoLeader" }))

/** The log as the database sees it. */
export const holdingLog = (hold: LogHold) => {
  const unlessHeld = <A, E>(request: Effect.Effect<A, E>) =>
    Effect.withFiber((fiber): Effect.Effect<A, E | Unavailable> =>
      hold.isHeld && !fiber.getRef(IsExempt) ? noLeader : request
    )
  return Layer.effect(
    ReplicatedLog,
    ReplicatedLog.useSync((log) =>
      ReplicatedLog.of({
        ...log,
        barrier: unlessHeld(log.barrier),
        append: (data, options) => unlessHeld(log.append(data, options)),
        appendAll: (entries, deadline) =>
          hold.isHeld ? undefined : log.appendAll?.(entries, deadline)
      })
    )
  )
}
