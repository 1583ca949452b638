/**
 * Ends the waits of Effect's engine for the reply of a run that has moved to the journal. None will come, and the
 * handler of a child's `resume` cannot be interrupted in that wait, so its node could never stop.
 */
import { EntityNotAssignedToRunner } from "effect/cluster/ClusterError"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { MessageReads } from "../entities/messageReads.ts"
import { isOfWorkflow } from "./envelopes.ts"
import type { Switch } from "../workflows/handover.ts"

type Storage = MessageStorage["Service"]

interface Options {
  readonly handover: Switch
  readonly reads: MessageReads
}

const schedule = Schedule.spaced("1 second")

export const guard = (storage: Storage, { handover, reads }: Options): Storage => ({
  ...storage,
  registerReplyHandler: (message) => {
    const { address, requestId, tag } = message.envelope
    const reply = storage.registerReplyHandler(message)
    if (message._tag !== "OutgoingRequest" || tag !== "run" || !isOfWorkflow(address.entityType))
      return reply
    const isGone = reads.getRequests([requestId]).pipe(
      Effect.map((found) => found.length === 0),
      Effect.orElseSucceed(() => false)
    )
    const moved = handover.made.pipe(
      Effect.andThen(Effect.repeat(isGone, { until: (is) => is, schedule })),
      Effect.andThen(Effect.fail(new EntityNotAssignedToRunner({ address })))
    )
    return Effect.raceFirst(reply, moved)
  }
})
