/** Where the programs of the checks record what they have done, and how a client reads it. */
import { Client, Collection, Database } from "@distri/core"
import { Array, Effect, Record, Schedule, Schema, Stream } from "effect"
import { ClusterSchema } from "effect/cluster"
import { Activity } from "effect/workflow"
import { ClusterDistri } from "../src/index.ts"

/** Each entry gets a new id, so a step that is repeated shows twice. */
export class Ledger extends Collection.make("ledger", {
  document: Schema.Struct({ _id: Schema.String, work: Schema.String, step: Schema.String })
}) {}

const ledger = Database.useSync(({ documents }) => Collection.over(documents, Ledger))

export const record = (work: string, step: string) =>
  Effect.orDie(
    Effect.flatMap(ledger, ({ operations }) => ClusterDistri.write(operations.add({ work, step })))
  )

/** For a job, which may run more than once. */
export const recordIdempotently = (work: string, step: string) =>
  Effect.flatMap(ledger, (all) =>
    all.replace({ _id: `${work}/${step}`, work, step }, { upsert: true })
  )

/** A transactional activity that records its name. */
export const step = (work: string, name: string) =>
  Activity.make({ name, execute: record(work, name) }).annotate(ClusterSchema.WithTransaction, true)

/** The sorted steps of each piece of work. */
export const readSteps = Effect.gen(function* () {
  const entries = yield* Stream.runCollect((yield* Client).collection(Ledger).stream())
  return Record.map(
    Array.groupBy(entries, ({ document }) => document.work),
    (group) => group.map(({ document }) => document.step).toSorted()
  )
})

/** Repeats `find` each second until it finds no problem. After `seconds`, fails with those that are left. */
export const settle = <E, R>(seconds: number, find: Effect.Effect<ReadonlyArray<string>, E, R>) =>
  find.pipe(
    Effect.filterOrFail(
      (problems) => problems.length === 0,
      (problems) => new Error(problems.slice(0, 20).join("\n"))
    ),
    Effect.retry({ times: seconds, schedule: Schedule.spaced("1 second") }),
    Effect.asVoid
  )
