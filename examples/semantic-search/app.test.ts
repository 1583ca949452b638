// @module-tag long
import { assert, it } from "@effect/vitest"
import { db, Vector } from "distri"
import { Sim } from "distri/simulation"
import { Effect } from "effect"
import { Embed } from "./api.ts"
import { makeApp } from "./app.ts"
import { Notes } from "./model.ts"

/** Counts characters, so that the test downloads no model. */
const mock = Embed.toLayer((text) => {
  const counts = new Float32Array(384)
  for (const character of text) counts[character.codePointAt(0)! % 384]! += 1
  return Effect.succeed(Vector.from(counts))
})

it("[VE3] under faults, each note gets a vector by which it is found", async () => {
  let found = 0
  await Effect.runPromise(
    Sim.check(makeApp(mock), {
      seeds: [1],
      invariants: {
        *"each note is its own nearest neighbour"() {
          for (const { _id, embedding: vector, team } of yield* db(Notes).find()) {
            if (vector === undefined) return `${_id} has no vector`
            const $near = { field: "embedding", vector, minScore: 1 } as const
            const equals = yield* db(Notes).find({ filter: { team, $near } })
            if (!equals.some((each) => each._id === _id)) return `${_id} is not found`
            found += 1
          }
          return true
        }
      }
    })
  )
  assert.isAbove(found, 0)
})
