/** Values that take little memory, because they share one string, but whose JSON is longer than any string can be. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Activity } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { Queue, transact } from "../src/index.ts"
import { failureOf, Flow, makeCloud } from "./runners.ts"

const success = Schema.Array(Schema.String)
const huge = Array<string>(600).fill("x".repeat(2 ** 20))
const execute = Effect.succeed(huge)

simulated("[FN72] a job is refused before its JSON is built", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Layer.empty)
    assert.include(yield* failureOf(run(Queue.make("lists", success).offer(huge))), "at least")
  })
)

for (const [name, step] of [
  ["an activity", Activity.make({ name: "list", success, execute })],
  ["a block", transact("list", () => execute, { success })]
] as const)
  simulated(`[FN72] the result of ${name} is refused before its JSON is built`, () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      yield* deploy(Flow.toLayer(() => Effect.asVoid(step as Effect.Effect<unknown>)))
      assert.match(yield* failureOf(run(Flow.execute({ id: "1" }))), /a result of .* at least/)
    })
  )
