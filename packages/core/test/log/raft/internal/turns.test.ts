import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { Turns } from "../../../../src/log/raft/internal/turns.ts"

it.effect("`now` takes a turn at once, but never inside another one", () =>
  Effect.gen(function* () {
    const tasks: Array<() => void> = []
    let taken = 0
    const turn = () => {
      taken += 1
      if (taken === 2) turns.now()
    }
    const turns = new Turns(turn, (task) => tasks.push(task))
    yield* Effect.forkScoped(turns.run, { startImmediately: true })
    tasks.pop()!()
    turns.now()
    assert.strictEqual(taken, 2)
    tasks.pop()!()
    assert.strictEqual(taken, 3)
  })
)
