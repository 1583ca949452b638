// @module-tag long
import { Backup, bulkLoad, Collection, Database } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schedule, Schema, Stream } from "effect"
import { readFileSync } from "node:fs"
import { ClusterDistri, Queue, transact } from "../../../cluster/src/index.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

class Monitors extends Collection.make("monitors", {
  document: Schema.Struct({ _id: Schema.String, rank: Schema.optionalKey(Schema.Int) }),
  indexes: [{ name: "rank", keys: ["rank"], unique: true }]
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
  yield* node.succeed("db import monitors -", {
    stdin: `{"_id":"a","rank":-1}\n{"_id":"b","rank":-2}`
  })
  yield* Effect.andThen(plan("a", 100), node.succeed(`backup ${file}`))
  return { ...node, file, plan, restore: `restore ${file}`, schedules, until }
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

const rotated = (by: number) => {
  const rows = Array.from({ length: 120 }, (_, at) => ({
    _id: `m${at}`,
    rank: (at + by) % 120
  }))
  const stdin = rows.map((each) => JSON.stringify(each)).join("\n")
  return { stdin }
}

it.live("[BK35] refuses a swap of unique keys during which an owner would be absent", () =>
  Effect.gen(function* () {
    const { error, file, plan, restore, schedules, succeed } = yield* start
    const load = "db import monitors - --on-conflict replace"
    const rotate = (by: number) => succeed(load, rotated(by))
    yield* Effect.all([rotate(0), succeed(`backup ${file} --force`), rotate(1), plan("m7", 200)])
    for (const flags of ["--drop", "--on-conflict replace", "--filter {} --yes"])
      assert.match(yield* error(`${restore} --all ${flags}`), /nothing was written; first give it/)
    for (const flags of ["", " --dry-run", " --unchecked"])
      assert.match(yield* error(load + flags, rotated(2)), /nothing was written; first give it/)
    yield* succeed(`db update monitors m0 {"rank":999}`)
    yield* succeed(`${restore} --all --drop`)
    assert.equal(yield* schedules, "a100,m7200")
  })
)

it.live("[BK35] a node refuses such a swap of bulkLoad", () =>
  Effect.gen(function* () {
    const { context, plan, schedules } = yield* start
    const { documents } = Context.get(context, Database)
    const rotate = (by: number) => {
      const rows = rotated(by)
        .stdin.split("\n")
        .map((line) => JSON.parse(line))
      return bulkLoad(documents, "monitors", Stream.fromIterable(rows), { onConflict: "replace" })
    }
    yield* Effect.all([rotate(0), rotate(1), plan("m0", 200), plan("m119", 300)])
    assert.include((yield* Effect.flip(rotate(2))).message, "could delete its schedules")
    assert.equal(yield* documents.count("monitors"), 122)
    assert.equal(yield* schedules, "a100,m0200,m119300")
  })
)

it.live("[BK35] Backup.restore refuses to leave out schedules, unless it is told to", () =>
  Effect.gen(function* () {
    const { context, file } = yield* start
    const { documents } = Context.get(context, Database)
    const { collections } = yield* Backup.read(Stream.make(readFileSync(file)))
    const error = yield* Effect.flip(Backup.restore(documents, collections, { drop: true }))
    assert.include(error.message, "monitors own schedules")
    const without = collections.map((each) => ({ ...each, hasSchedules: false }))
    yield* Backup.restore(documents, without, { drop: true })
  })
)
