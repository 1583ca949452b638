/** Creates the `QueueClaims` of this node's queues, and passes on to each the changes of its jobs and controls. */
import { CloudNode } from "@distri/core/CloudNode"
import { NodeRequests } from "@distri/features/node/NodeRequests"
import { Database } from "@distri/database/node/Database"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { type Job, Jobs, retryTransient } from "../storage/collections.ts"
import { follow } from "./changes.ts"
import { createIndexes, QueueClaims } from "./claims.ts"
import { Controls } from "./controls.ts"
import * as ControlsView from "./controlsView.ts"
import type { Outcomes } from "./outcomes.ts"

const { collection } = Jobs

export const make = Effect.fnUntraced(function* ({ hold }: Outcomes, leaseMs: number) {
  const [database, { node: self }] = [yield* Database, yield* CloudNode]
  const controller = yield* ControlsView.make
  const process = (yield* NodeRequests).processes?.self
  const node = {
    process,
    controller,
    database,
    hold,
    leaseMs,
    self,
    newClaim: (yield* SecureRandom).ulid
  }
  const [byQueue, byName] = [new Map<string, QueueClaims>(), new Map<string, QueueClaims>()]

  controller.view.listeners.add((name, stopped) => {
    for (const claims of name === undefined ? byName.values() : [byName.get(name)])
      claims?.onControlChange(stopped)
  })
  // The offering node may be the only one that runs. A consumer that starts later finds the lanes by the indexes.
  const hasSeenLane = Latch.makeUnsafe()
  yield* Effect.andThen(hasSeenLane.await, retryTransient(createIndexes(database))).pipe(
    Effect.ignore,
    Effect.forkScoped
  )
  // One follower for both collections, so that no plan sees a claim's document without its jobs.
  yield* follow([collection, Controls.collection], {
    onVersion: controller.follower.onVersion,
    onChange: (change) => {
      if (change.collection !== collection) return controller.follower.onChange(change)
      const job = (change.after ?? change.before)!.document as Job
      if (job.lane !== undefined) hasSeenLane.openUnsafe()
      byQueue.get(job.queue)?.onJobChange(change, job)
    },
    onMissed: () => {
      for (const claims of byQueue.values()) claims.onMissed()
      controller.follower.onMissed()
    }
  })

  const claimsOf = (name: string, queue: string): QueueClaims => {
    const claims = new QueueClaims(node, name, queue)
    byQueue.set(queue, claims)
    byName.set(name, claims)
    return claims
  }
  return { controller, claimsOf }
})
