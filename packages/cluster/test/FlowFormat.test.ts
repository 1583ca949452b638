/** Pins what flow control stores. Later releases must read it, so a change here needs a migration. */
import { Database } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { RetryAfterError } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import { byLetter as group, makeCalls, steerQueue } from "./flow.ts"
import { makeCloud } from "./runners.ts"

const stored = (collection: string) =>
  Database.use(({ documents }) =>
    Effect.map(documents.read({ collection }), ({ found }) => found.map(({ document }) => document))
  )

simulated("[WF101] lanes, claims, pauses and holds keep their stored form", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const rate = { jobs: 2, per: "1 minute" } as const
    const calls = makeCalls({ group, limits: { running: 3 }, groupLimits: { rate } })
    const busy = new RetryAfterError({ message: "busy", delay: "1 hour", holdBack: "group" })
    yield* deploy(calls.consume(() => Effect.fail(busy)))
    yield* run(Effect.andThen(steerQueue("pause", "b"), calls.offer(["a"], { priority: 2 })))
    const controls = yield* run(
      eventually(stored("distri--cluster-controls"), ({ length }) => length === 4)
    )
    const [job] = yield* run(stored("distri--cluster-jobs"))
    const [queue, a, b] = [
      "94fc213529795c41d5c651e8e0ba08d5",
      "ec370e3faf8a243b18705ccd4c33c4b8",
      "ccafbfc03b74a58fc54776e617745e13"
    ]
    assert.include(job, { queue, group: "a", lane: `2${a}` })
    const [ofQueue, pause, ofGroup, hold] = controls
    assert.deepInclude(ofQueue, {
      _id: `${queue}/claims`,
      name: "calls",
      declared: {
        limits: { running: 3, rates: [] },
        groupLimits: { rates: [{ jobs: 2, perMs: 60_000 }] },
        hasGroups: true
      },
      turns: ["", `2${a}`, "", "", ""]
    })
    assert.deepEqual(pause, { _id: `${b}/stop`, name: "calls", group: "b" })
    const latest = { count: 1, windowMs: 600 }
    assert.deepInclude(ofGroup, { _id: `${a}/claims`, history: [], latest })
    assert.hasAllKeys(ofGroup, ["_id", "name", "history", "latest", "latestAt", "expiresAt"])
    assert.match(String(hold!["_id"]), new RegExp(`^${a}/stop/\\w+$`))
    assert.hasAllKeys(hold, ["_id", "name", "group", "expiresAt"])
  })
)
