/** How the unfinished runs must end, whatever happens during their import. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { approve, Order } from "../orders.ts"
import { untilState, written } from "../runners.ts"
import { ignoreIfLate } from "../simulation/Branch.ts"
import { leftovers, read } from "./stored.ts"

const results = {
  sleep: "",
  signal: "yes",
  early: "first",
  child: "",
  job: "sent",
  step: "1",
  race: "sleep",
  writes: "",
  parts: "40"
}

/** The steps that had no stored result. No other step may start. */
const remainingSteps = ["ship", "slow", "wait", ...Object.keys(results).map((id) => `after ${id}`)]

export const unfinished = (["open", "parts", "cancelling"] as const).map(read)

/** Lets the runs of `unfinished` end, and checks their results, their writes and the steps in `starts`. */
export const finishAll = Effect.fnUntraced(function* (starts: ReadonlyArray<string>) {
  assert.include(
    yield* Effect.map(Effect.exit(approve("early")), String),
    "has got another value first"
  )
  yield* ignoreIfLate(approve("race"))
  yield* Effect.forEach(["signal", "writes", "parts"], (id) => approve(id))
  for (const [id, result] of Object.entries(results))
    assert.equal(yield* Order.execute({ id }), result, id)
  yield* untilState("cancelling", "cancelled", "Order")
  assert.deepEqual(starts.toSorted(), remainingSteps.toSorted())
  assert.deepEqual(yield* written, ["block", "pack", "release", "reserve", "write"])
  assert.equal(yield* leftovers, 0)
})
