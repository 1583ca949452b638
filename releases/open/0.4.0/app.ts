/** The recorded application, after a deploy that has renamed two indexed fields. */
import { Collection } from "distri"
import { App } from "distri/app"
import { Queue, transact } from "distri/cluster"
import { FolderStorage } from "distri/node"
import { Schema } from "effect"
import type { Place } from "../shared/cloud.ts"
import { trace, Traces } from "../shared/traces.ts"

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

const OldMember = Schema.Struct({ ...member, mail: Schema.String, until: Schema.Date })

class Members extends Collection.make("members", {
  document: Schema.Struct({ ...member, email: Schema.String, expiresAt: Schema.Date }),
  indexes: [{ name: "address", keys: ["team", "email"], unique: true }],
  expires: "expiresAt",
  upgrades: [
    Collection.upgrade(OldMember, ({ mail, team, until }) => ({
      team,
      email: mail,
      expiresAt: until
    }))
  ],
  open: true
}) {}

class Exports extends Queue.make("exports", Schema.String) {}

const worker = Exports.consume(
  function* (job, { idempotencyKey }) {
    for (const step of ["begin", "end"])
      yield* transact(step, () => trace(job, `${step} ${idempotencyKey}`))
  },
  { concurrency: 3 }
)

const cluster = "record"

const app = App.make({
  name: cluster,
  api: [],
  collections: [Orders, Projects, Tasks, Entries, Traces, Members],
  handlers: [],
  workers: [worker],
  // Retention deletes nothing, whenever the record is opened.
  node: {
    backup: { cron: "0 3 29 2 *", zone: "UTC", keep: 100, continuous: true },
    migrateAfter: "1 second"
  },
  work: { keepFinished: "73000 days" }
})

export const cloudOn = (storage: string) => ({
  cluster,
  node: (place: Place) => app.node({ ...place, storage: FolderStorage.layer(storage) })
})
