/** Collections with the indexes of language 4, and the mutations that only it can store. */
import { Collection, db, Mutation, Query } from "distri"
import { Layer, Schema } from "effect"

export class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({
    _id: Schema.String,
    orgId: Schema.String,
    subject: Schema.String,
    notes: Schema.Array(Schema.String)
  }),
  indexes: [{ name: "search", keys: ["orgId", "subject.$words", "notes.$words"] }]
}) {}

export class Contacts extends Collection.make("contacts", {
  document: Schema.Struct({
    _id: Schema.String,
    orgId: Schema.String,
    name: Schema.String,
    email: Schema.optionalKey(Schema.String),
    badges: Schema.Array(Schema.String)
  }),
  indexes: [
    { name: "name", keys: ["orgId", "name.$folded"] },
    { name: "email", keys: ["orgId", "email.$folded.$sparse"], unique: true },
    { name: "badges", keys: ["badges"], unique: true }
  ]
}) {}

const Words = Schema.Struct({ orgId: Schema.String, text: Schema.String })
const Ids = Schema.Array(Schema.String)

export const matching = ({ orgId, text }: typeof Words.Type) => ({
  orgId,
  $search: { text, fields: ["subject", "notes"] as const }
})

export class Search extends Query.make("Search", { payload: Words, success: Ids }) {}

const search = Search.toLayer(function* (words) {
  const found = yield* db(Tickets).find({ filter: matching(words), sort: [["$score", -1]] })
  return found.map(({ _id }) => _id)
})

export class ListContacts extends Query.make("ListContacts", {
  payload: Schema.String,
  success: Ids
}) {}

const listContacts = ListContacts.toLayer(function* (orgId) {
  const found = yield* db(Contacts).find({ filter: { orgId }, sort: [["name.$folded", 1]] })
  return found.map(({ _id }) => _id)
})

/** Its entry in the log has `$search`, `$score` and `$folded`, which each replay evaluates. */
export class Escalate extends Mutation.make("Escalate", { payload: Words }) {}

const escalate = Escalate.toLayer(function* (words) {
  const [agent] = yield* db(Contacts).find({
    filter: { orgId: words.orgId, name: { $folded: "emile" } },
    sort: [["name.$folded", 1]]
  })
  const [best] = yield* db(Tickets).find({
    filter: matching(words),
    sort: [["$score", -1]],
    limit: 1
  })
  yield* db(Tickets).update(best!._id, { push: { notes: `Escalated to ${agent!.name}` } })
  yield* db(Tickets).updateAll(matching(words), { push: { notes: "urgent" } })
})

/** A large mutation: it has more than 100 writes, and two deletes by filter. */
export class Import extends Mutation.make("Import", { payload: Schema.String }) {}

const importTickets = Import.toLayer(function* (orgId) {
  for (let number = 0; number < 120; number++) {
    const kind = number % 20 === 0 ? "invoice" : number % 2 === 0 ? "spam" : "advert"
    yield* db(Tickets).add({
      _id: `${orgId} import ${number}`,
      orgId,
      subject: `Imported ${kind} ${number}`,
      notes: []
    })
  }
  yield* db(Tickets).deleteAll(matching({ orgId, text: "spam" }))
  yield* db(Tickets).deleteAll(matching({ orgId, text: "advert" }))
})

export const searchHandlers = Layer.mergeAll(search, listContacts, escalate, importTickets)
