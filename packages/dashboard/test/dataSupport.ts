/** A node with schemas, references and a collection of accounts, and a dashboard beside it. */
import { Collection, History } from "@distri/core"
import { Effect, Logger, References, Schema } from "effect"
import type { DashboardOptions } from "../src/index.ts"
import { startDashboard, startNodeWith } from "./support.ts"

const _id = Schema.String

export class Orgs extends Collection.make("orgs", { document: Schema.Struct({ _id }) }) {}

export class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({
    _id,
    org: Schema.String,
    subject: Schema.NonEmptyString,
    status: Schema.Literals(["open", "closed"]),
    votes: Schema.Natural,
    at: Schema.Date,
    note: Schema.optionalKey(Schema.String),
    tags: Schema.Array(Schema.String)
  }),
  references: { org: { to: Orgs, onDelete: "cascade" } }
}) {}

class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id, text: Schema.String, isPinned: Schema.Boolean })
}) {}

class NoteHistory extends History.make("note-history", {
  of: Notes,
  fields: ["text", "isPinned"],
  retention: "1 day"
}) {}

export const withHistory = [Notes, NoteHistory]

export const ticket = (_id: string, subject = "plain") =>
  ({ _id, org: "acme", subject, status: "open", votes: 0, at: new Date(1234), tags: [] }) as const

export const hash = "scrypt-5e88489"

/** `logged` has the lines that the node logs. */
export const startData = Effect.fnUntraced(function* (
  options?: DashboardOptions,
  others: ReadonlyArray<Collection.Any> = []
) {
  const logged: Array<string> = []
  const logger = Logger.make(({ message }) => void logged.push(String(message)))
  const { client } = yield* startNodeWith({ collections: [Orgs, Tickets, ...others] }).pipe(
    Effect.provideService(Logger.CurrentLoggers, new Set([logger])),
    Effect.provideService(References.MinimumLogLevel, "Error")
  )
  const [orgs, tickets] = [client.collection(Orgs), client.collection(Tickets)]
  yield* Effect.all([orgs.create, tickets.create])
  yield* orgs.add({ _id: "acme" })
  yield* tickets.add(ticket("t1"))
  const collection = "auth-account"
  yield* client.documents.execute({ _tag: "CreateCollection", collection })
  const document = { _id: "a1", userId: "ada", password: hash }
  yield* client.documents.execute({ _tag: "AddDocument", collection, document })
  return { client, logged, tickets, url: yield* startDashboard(client, options) }
})
