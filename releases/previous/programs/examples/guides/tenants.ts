/** The code of docs/guides/tenants.md. */
import { organization } from "better-auth/plugins/organization"
import { asSystem, Collection, db, Files, Mutation, StoredFile, Upload, User } from "distri"
import { App } from "distri/app"
import { BetterAuth } from "distri/better-auth"
import { Queue, read, transact } from "distri/cluster"
import { Effect, Option, Schema, Stream } from "effect"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, sessionId: Schema.String })) {}

const auth = BetterAuth.make(Me, {
  emailAndPassword: { enabled: true },
  plugins: [organization()]
})

class Reports extends Collection.make("reports", {
  document: Schema.Struct({
    _id: Schema.String,
    organizationId: Schema.String,
    file: StoredFile,
    lines: Schema.Int
  }),
  indexes: [{ name: "tenant", keys: ["organizationId"] }],
  references: { organizationId: { to: auth.collections.organization, onDelete: "cascade" } }
}) {}

function* ofMyOrganizations(me: { id: string }) {
  const ids = yield* db(auth.collections.member).distinct("organizationId", { userId: me.id })
  return { organizationId: { $in: ids } }
}

const reportRules = Reports.rules(Me, { read: ofMyOrganizations, write: ofMyOrganizations })

class SendFile extends Upload.make("SendFile", { user: Me }) {}

const sendFile = SendFile.toLayer(() => Effect.succeed(true))

class AddReport extends Mutation.make("AddReport", {
  user: Me,
  payload: Schema.Struct({ organizationId: Schema.String, file: StoredFile })
}) {}

class Counts extends Queue.make("counts", Schema.Struct({ reportId: Schema.String })) {}

const addReport = AddReport.toLayer(function* ({ organizationId, file }) {
  const reportId = yield* db(Reports).add({ organizationId, file, lines: 0 })
  yield* Counts.offer({ reportId })
})

const countLines = Counts.consume(function* ({ reportId }) {
  const report = yield* read(asSystem(db(Reports).get(reportId)))
  if (Option.isNone(report)) return

  const text = Stream.decodeText(Files.read(report.value.file))
  const lines = yield* Stream.runCount(Stream.splitLines(text))

  yield* transact(function* () {
    yield* asSystem(db(Reports).updateOne({ _id: reportId }, { set: { lines } }))
  })
})

export const app = App.make({
  name: "reports",
  api: [SendFile, AddReport],
  collections: [Reports],
  handlers: [reportRules, sendFile, addReport],
  workers: [countLines],
  accounts: auth
})
