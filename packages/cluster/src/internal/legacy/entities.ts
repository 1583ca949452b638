/** How the entity of a run differs from other entities. Its steps and signals are messages to it. */
import * as Entity from "effect/cluster/Entity"
import * as Effect from "effect/Effect"
import { workflowPrefix } from "../storage/effectInternals.ts"
import { envelopeOf, hashOfEntity } from "../storage/envelopes.ts"
import { type Entities, type Guard, type Obstacle, withMessage } from "../entities/entities.ts"
import { asHandlerOfRun } from "./compensations.ts"
import { isOfWorkflow } from "./envelopes.ts"
import type { Switch } from "../workflows/handover.ts"

export const make = (plain: Entities, handover: Switch): Entities => {
  const signalled = new Map<string, string>()
  // A step needs no check of the lease, because it is delivered when it starts (WF14).
  const guards = [trackSignals(signalled, plain.notify), inActivities]
  /** After the switch a run moves to the journal, and so waits for no release. */
  const untilSwitch = (obstacle: Obstacle): Obstacle => ({
    ...obstacle,
    isGone: () => obstacle.isGone() || handover.isMade()
  })

  return {
    ...plain,
    obstacleTo: (request) => {
      const { _id, entity: key, entityType } = request
      if (!isOfWorkflow(entityType)) return plain.obstacleTo(request)
      if (plain.get(entityType) === undefined)
        return Effect.mapEager(plain.obstacleTo(request), (obstacle) => untilSwitch(obstacle!))
      if (envelopeOf(request).tag !== "run") return Effect.undefined
      return signalled.has(key) && signalled.get(key) !== _id
        ? Effect.succeed({ key, isGone: () => !signalled.has(key) })
        : plain.obstacleTo(request)
    },
    register: (sharding, cron) => (entity, build, options) => {
      const register = plain.register(
        sharding,
        cron,
        isOfWorkflow(entity.type) ? guards : undefined
      )
      // Effect keeps a run in memory for 10 s after its end. Its limit of 10,000 entities would cap their rate.
      return entity.type.startsWith(workflowPrefix)
        ? register(entity, build, { ...options, maxIdleTime: "1 second" })
        : register(entity, build, options)
    }
  }
}

/** Of the messages of a run, only an activity has `CurrentMessage`. */
const inActivities: Guard = (handlers, entity) =>
  Effect.map(withMessage(handlers, entity), ({ activity }) => ({
    ...handlers,
    activity: activity!
  }))

/**
 * Effect remembers the signals of a run until its entity has been idle for some seconds. If the run is deleted
 * meanwhile, a new one with its key must not get them, and so waits for that.
 * `signalled` has the request of each such run, by its entity.
 */
const trackSignals = (signalled: Map<string, string>, notify: (key: string) => void): Guard =>
  Effect.fnUntraced(function* (handlers) {
    const address = yield* Entity.CurrentAddress
    let key: string | undefined
    let runId: string | undefined
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => key !== undefined && signalled.delete(key) && notify(key))
    )
    return {
      ...handlers,
      run: (request) => {
        runId = String(request.requestId)
        if (key !== undefined) signalled.set(key, runId)
        return asHandlerOfRun(handlers["run"]!(request) as Effect.Effect<unknown>)
      },
      deferred: (request) => {
        key ??= hashOfEntity(address)
        if (runId !== undefined) signalled.set(key, runId)
        return handlers["deferred"]!(request)
      }
    }
  })
