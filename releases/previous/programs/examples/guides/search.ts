import { Collection, db, Query } from "distri"
import { Schema } from "effect"

class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({
    _id: Schema.String,
    orgId: Schema.String,
    subject: Schema.String,
    body: Schema.String
  }),
  indexes: [{ name: "search", keys: ["orgId", "subject.$words", "body.$words"] }],
  open: true // to isolate tenants, use rules instead
}) {}

class Search extends Query.make("Search", {
  payload: Schema.Struct({ orgId: Schema.String, text: Schema.String }),
  success: Schema.Array(Tickets.document)
}) {}

export const search = Search.toLayer(({ orgId, text }) =>
  db(Tickets).find({
    filter: { orgId, $search: { text, fields: ["subject", "body"] } },
    sort: [["$score", -1]],
    limit: 20
  })
)

class Contacts extends Collection.make("contacts", {
  document: Schema.Struct({
    _id: Schema.String,
    orgId: Schema.String,
    name: Schema.String,
    phone: Schema.optionalKey(Schema.String)
  }),
  indexes: [
    { name: "name", keys: ["orgId", "name.$folded"] },
    { name: "phone", keys: ["orgId", "phone.$sparse"], unique: true }
  ],
  open: true
}) {}

export const byName = (orgId: string) =>
  db(Contacts).find({ filter: { orgId }, sort: [["name.$folded", 1]] })

export { Contacts, Search, Tickets }
