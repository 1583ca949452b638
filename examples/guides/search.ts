import { Collection, db, Query } from "distri"
import { Array, optionalKey, String, Struct } from "effect/Schema"

class Tickets extends Collection.make("tickets", {
  document: Struct({ _id: String, orgId: String, subject: String, body: String }),
  indexes: [{ name: "search", keys: ["orgId", "subject.$words", "body.$words"] }]
}) {}

class Search extends Query.make("Search", {
  payload: Struct({ orgId: String, text: String }),
  success: Array(Tickets.document)
}) {}

export const search = Search.toLayer(({ orgId, text }) =>
  db(Tickets).find({
    filter: { orgId, $search: { text, fields: ["subject", "body"] } },
    sort: [["$score", -1]],
    limit: 20
  })
)

class Contacts extends Collection.make("contacts", {
  document: Struct({ _id: String, orgId: String, name: String, phone: optionalKey(String) }),
  indexes: [
    { name: "name", keys: ["orgId", "name.$folded"] },
    { name: "phone", keys: ["orgId", "phone.$sparse"], unique: true }
  ]
}) {}

export const byName = (orgId: string) =>
  db(Contacts).find({ filter: { orgId }, sort: [["name.$folded", 1]] })
