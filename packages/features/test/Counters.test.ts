import { assert, it } from "@effect/vitest"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { makeAsk } from "../src/limits/part.ts"

const keys = Arr.makeBy(300, (at) => `key ${at}`)

it.effect("[RT13] a node counts and answers each question once", () =>
  Effect.gen(function* () {
    const counted: Array<Array<string>> = []
    const ask = yield* makeAsk({
      call: (_node, _topic, body) =>
        Effect.sync(() => {
          const answers = Arr.chunksOf(body, 4).map(([key]) => key)
          counted.push(answers)
          return counted.at(-1)!
        })
    })
    const answers = yield* Effect.forEach(keys, (key) => ask("n1", [key, "1", "1000", ""]), {
      concurrency: "unbounded"
    })
    assert.deepEqual(answers, keys)
    assert.sameMembers(counted.flat(), keys)
    assert.lengthOf(counted, 2)
  })
)
