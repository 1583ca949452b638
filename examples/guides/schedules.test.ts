import { assert, it } from "@effect/vitest"
import { Client } from "distri"
import { TestCloud } from "distri/simulation"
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
    yield* (yield* Client).call(Edit, pageIds)
    for (let step = 0; step < 200 && batches.flat().length < 120; step++) yield* Effect.sleep(100)
    assert.sameMembers(batches.flat(), pageIds)
    assert.deepEqual(
      batches.map(({ length }) => length),
      [50, 50, 20]
    )
  }).pipe(Effect.provide(TestCloud.layer(app)))
)
