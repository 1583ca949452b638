import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { RaftLoop } from "../../src/raft/raftLoop.ts"

it.effect("`now` runs an iteration immediately, but never inside another iteration", () =>
  Effect.gen(function* () {
    const tasks: Array<() => void> = []
    let taken = 0
    const iteration = () => {
      taken += 1
      if (taken === 2) turns.runNow()
    }
    const turns = new RaftLoop(iteration, (task) => tasks.push(task))
    yield* Effect.forkScoped(turns.run, { startImmediately: true })
    tasks.pop()!()
    turns.runNow()
    assert.strictEqual(taken, 2)
    tasks.pop()!()
    assert.strictEqual(taken, 3)
  })
)
