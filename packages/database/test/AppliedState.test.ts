/** Tests waiting for a replica to reach an index. */
import { assert, it } from "@effect/vitest"
import * as State from "@distri/store/state/State"
import { LogIndex } from "@distri/store/value/LogIndex"
import * as Effect from "effect/Effect"
import * as Scheduler from "effect/Scheduler"
import { makeAppliedState } from "../src/node/replica/appliedState.ts"

it.effect("a wait for an index ends wherever the scheduler preempts its fiber", () =>
  Effect.gen(function* () {
    for (let operations = 3; operations < 20; operations += 1) {
      const replica = yield* makeAppliedState()
      const waiting = yield* replica
        .awaitApplied(1)
        .pipe(
          Effect.provideService(Scheduler.MaxOpsBeforeYield, operations),
          Effect.forkChild({ startImmediately: true })
        )
      replica.publish({ ...State.empty, index: LogIndex.make(1) })
      yield* Effect.repeat(Effect.yieldNow, { times: 20 })
      assert.isDefined(waiting.pollUnsafe(), `preempted after ${operations} operations`)
    }
  })
)
