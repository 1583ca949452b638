import { assert, it } from "@effect/vitest"
import { Client } from "distri"
import { Sim, TestCloud } from "distri/simulation"
import { Array, Effect } from "effect"
import { app, batches, Edit, PlanReport, Teams } from "./schedules.ts"

it.effect("a caller can show why a schedule is invalid", () =>
  Effect.gen(function* () {
    const { call } = yield* Client
    yield* (yield* TestCloud.collection(Teams)).add({ _id: "a", cron: "" })
    const plan = (zone: string) => call(PlanReport, { teamId: "a", cron: "0 6 * * *", zone })
    assert.deepInclude(yield* Effect.flip(plan("Berlin")), {
      _tag: "InvalidSchedule",
      field: "zone"
    })
    yield* plan("Europe/Berlin")
  }).pipe(Effect.provide(TestCloud.layer(app)))
)

it.effect("120 jobs go out in three batches", () =>
  Effect.gen(function* () {
    const pageIds = Array.makeBy(120, (at) => `page-${at}`)
    const edit = Effect.gen(function* () {
      yield* (yield* Client).call(Edit, pageIds)
      yield* Effect.sleep("6 seconds")
    })
    yield* Sim.run({
      seed: 1,
      nodes: 1,
      clients: 1,
      livenessPhase: "1 second",
      node: ({ address }) => app.node({ listen: address }),
      client: ({ nodes }) => Effect.provide(edit, Client.layer({ seeds: nodes }))
    })
    assert.sameMembers(batches.flat(), pageIds)
    assert.deepEqual(
      batches.map(({ length }) => length),
      [50, 50, 20]
    )
  })
)
