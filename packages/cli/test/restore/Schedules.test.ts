// @module-tag long
import { Collection, Database } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schedule, Schema } from "effect"
import { ClusterDistri, Queue, transact } from "../../../cluster/src/index.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

class Monitors extends Collection.make("monitors", {
  document: Schema.Struct({ _id: Schema.String })
}) {}
class Probes extends Queue.make("probes", Schema.String) {}
class Plans extends Queue.make("plans", Schema.Struct({ id: Schema.String, days: Schema.Int })) {}

const planner = Plans.consume(({ days, id }) =>
  transact(() => {
    const options = { every: `${days} days`, owner: { collection: Monitors, id } } as const
    return Effect.asVoid(Effect.orDie(Probes.schedule(id, id, options)))
  })
)

/** The backup has the monitors "a", with a schedule of 100 days, and "b". */
const start = Effect.gen(function* () {
  const node = yield* startNode({ collections: [Monitors] })
  const runner = yield* Layer.provideMerge(planner, ClusterDistri.layer()).pipe(
    Layer.provide([Layer.succeedContext(node.context), DistriNode.layer, Logger.layer([])]),
    Layer.build
  )
  const { documents } = Context.get(node.context, Database)
  const schedules = documents.read({ collection: "distri--cluster-schedules" }).pipe(
    Effect.map(({ found }) => found.map(({ document }) => document as any)),
    Effect.map((all) => all.map((it) => `${it.id}${it.timing.everyMs / 864e5} ${it.isPaused}`)),
    Effect.orElseSucceed((): Array<string> => []),
    Effect.map((all) => all.toSorted().join().replaceAll(" false", ""))
  )
  const until = (holds: (text: string) => boolean) =>
    Effect.repeat(schedules, { until: holds, schedule: Schedule.spaced(20) })
  const plan = (id: string, days: number) =>
    Effect.andThen(
      Effect.provideContext(Plans.offer({ id, days }), Context.merge(node.context, runner)),
      until((text) => text.includes(id + days))
    )
  const file = `${yield* newFolder}/backup`
  yield* node.succeed("db import monitors -", { stdin: "_id\na\nb" })
  yield* Effect.andThen(plan("a", 100), node.succeed(`backup ${file}`))
  return { ...node, plan, restore: `restore ${file}`, schedules, until }
})

it.live("[BK35] a restore brings back the schedules of its documents", () =>
  Effect.gen(function* () {
    const { plan, restore, schedules, succeed, until } = yield* start
    yield* plan("b", 200)
    for (const flags of ["--all --drop", "--all --on-conflict keep", "--all --filter {} --yes"]) {
      yield* succeed("db delete monitors a")
      yield* until((text) => text === "b200")
      yield* succeed(`${restore} ${flags}`)
      assert.equal(yield* schedules, "a100,b200", flags)
    }
    yield* plan("a", 300)
    const ofMonitors = `${restore} --collection monitors`
    for (const flags of ["--on-conflict keep", `--filter {"_id":"b"} --yes`, "--drop --dry-run"])
      yield* succeed(`${ofMonitors} ${flags}`)
    assert.equal(yield* schedules, "a300,b200")
    yield* succeed(`${ofMonitors} --filter {"_id":"a"} --yes`)
    assert.equal(yield* schedules, "a100,b200")
  })
)

it.live("[BK34] with --drop, no document of the backup is ever missing", () =>
  Effect.gen(function* () {
    const { context, restore, succeed } = yield* start
    yield* succeed(`db add monitors {"_id":"newer"}`)
    const gone: Array<string> = []
    Context.get(context, Database).host!.onChanges({
      push: (_, changes) => {
        for (const change of changes)
          if (change.collection === "monitors" && !("after" in change && change.after))
            gone.push("id" in change ? change.id : "all")
      },
      reset: () => {}
    })
    for (const flags of ["--collection monitors", "--all"])
      yield* succeed(`${restore} ${flags} --drop`)
    assert.deepEqual(gone, ["newer"])
  })
)
