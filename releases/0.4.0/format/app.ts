/** The recorded application, before and after a deploy that renames two indexed fields. */
import { Client, CloudNode, Collection, db, Mutation } from "distri"
import { App } from "distri/app"
import { Queue, transact } from "distri/cluster"
import { FolderStorage } from "distri/node"
import { Duration, Effect, Schema } from "effect"
import * as path from "node:path"
import { listen } from "../api/support.ts"

class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  open: true
}) {}

class Projects extends Collection.make("projects", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}

class Tasks extends Collection.make("tasks", {
  document: Schema.Struct({ _id: Schema.String, projectId: Schema.String }),
  references: { projectId: { to: Projects, onDelete: "cascade" } },
  open: true
}) {}

class Entries extends Collection.make("entries", {
  document: Schema.Struct({ _id: Schema.String, taskId: Schema.NullOr(Schema.String) }),
  references: { taskId: { to: Tasks, onDelete: "clear" } },
  open: true
}) {}

const member = { _id: Schema.String, team: Schema.String }

class OldMembers extends Collection.make("members", {
  document: Schema.Struct({ ...member, mail: Schema.String, until: Schema.Date }),
  indexes: [{ name: "address", keys: ["team", "mail"], unique: true }],
  expires: "until",
  open: true
}) {}

class Members extends Collection.make("members", {
  document: Schema.Struct({ ...member, email: Schema.String, expiresAt: Schema.Date }),
  indexes: [{ name: "address", keys: ["team", "email"], unique: true }],
  expires: "expiresAt",
  upgrades: [
    Collection.upgrade(OldMembers.document, ({ mail, team, until }) => ({
      team,
      email: mail,
      expiresAt: until
    }))
  ],
  open: true
}) {}

/** Each step of a job adds a line, so a lost or repeated step shows. */
class Traces extends Collection.make("traces", {
  document: Schema.Struct({ _id: Schema.String, lines: Schema.Array(Schema.String) }),
  open: true
}) {}

class Exports extends Queue.make("exports", Schema.String) {}

export class StartJobs extends Mutation.make("StartJobs", {}) {}

const startJobs = StartJobs.toLayer(function* () {
  yield* Exports.offer("anonymous")
  yield* Exports.offer("keyed", { id: "keyed", key: "team" })
  yield* Exports.offer("named", { id: "named" })
})

/** `first` and `second` write the two histories. Only `later` migrates, and lets jobs end. */
export type Stage = "first" | "second" | "later"

const workerOf = (stage: Stage) =>
  Exports.consume(
    function* (job, { idempotencyKey }) {
      const step = (name: string) =>
        transact(name, function* () {
          yield* db(Traces).update(
            job,
            { push: { lines: `${name} ${idempotencyKey}` } },
            { upsert: true }
          )
        })
      yield* step("begin")
      if (stage !== "later") return yield* Effect.never
      yield* step("end")
    },
    { concurrency: 3 }
  )

const cluster = "record"

/** Runs a program as the operator of a node that uses `data` and `storage` in `folder`. */
export const onNode = <A, E, R>(folder: string, stage: Stage, program: Effect.Effect<A, E, R>) => {
  const members: Collection.Any = stage === "first" ? OldMembers : Members
  const app = App.make({
    name: cluster,
    api: [StartJobs],
    collections: [Orders, Projects, Tasks, Entries, Traces, members],
    handlers: [startJobs],
    workers: [workerOf(stage)],
    // Retention deletes nothing, whenever the record is opened.
    node: {
      backup: { cron: "0 3 29 2 *", zone: "UTC", keep: 100, continuous: true },
      migrateAfter: stage === "later" && "1 second"
    },
    work: { keepFinished: Duration.days(200 * 365) }
  })
  const storage = FolderStorage.layer(path.join(folder, "storage"))
  return CloudNode.use(({ address }) =>
    Effect.provide(program, Client.layer({ seeds: [address], cluster, operator: true }))
  ).pipe(Effect.provide(app.node({ name: "a", listen, data: path.join(folder, "data"), storage })))
}
