/** The index of words, and the indexes with `$folded` and `$sparse`. */
import { Client, Collection, db, Query } from "distri"
import { Effect, Layer, Schema } from "effect"
import { fails, patiently, same } from "../shared/assertions.ts"
import { call } from "../shared/cloud.ts"
import { hasPlan } from "../shared/documents.ts"

export class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({
    _id: Schema.String,
    orgId: Schema.String,
    subject: Schema.String,
    notes: Schema.Array(Schema.String)
  }),
  indexes: [{ name: "search", keys: ["orgId", "subject.$words", "notes.$words"] }],
  open: true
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
  ],
  open: true
}) {}

const Words = Schema.Struct({ orgId: Schema.String, text: Schema.String })
const Ids = Schema.Array(Schema.String)

const matching = ({ orgId, text }: typeof Words.Type) => ({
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

export const searchHandlers = Layer.mergeAll(search, listContacts)

export interface Stored {
  readonly orgId: string
  /** The ids that each text has found, best first. */
  readonly found: Record<string, ReadonlyArray<string>>
  readonly byName: ReadonlyArray<string>
}

export const check = Effect.fnUntraced(function* ({ orgId, found, byName }: Stored) {
  for (const [text, ids] of Object.entries(found))
    same(`the search for ${text}`, yield* call(Search, { orgId, text }), ids)
  same("the contacts by name", yield* call(ListContacts, orgId), byName)
  yield* hasPlan("tickets", matching({ orgId, text: "printer" }), { index: "search" })
  yield* hasPlan("contacts", { orgId, name: { $folded: "ZOE" } }, { index: "name", matched: 1 })
})

/** The old entries of the indexes follow new writes, and refuse duplicates. */
export const goOn = Effect.fnUntraced(function* ({ orgId }: Stored) {
  const { collection } = yield* Client
  const [tickets, contacts] = [collection(Tickets), collection(Contacts)]
  yield* tickets.update(`${orgId} joined`, { set: { subject: "Ethernet is down" } }, patiently)
  yield* tickets.delete(`${orgId} scripts`, patiently)
  yield* tickets.add({ _id: `${orgId} new`, orgId, subject: "O'Brien", notes: [] }, patiently)
  yield* contacts.add({ orgId, name: "Newcomer", badges: [] }, patiently)
})

export const checkFinished = Effect.fnUntraced(function* ({ orgId }: Stored) {
  const search = (text: string) => call(Search, { orgId, text })
  same("a word that was replaced", yield* search("wifi"), [])
  same("a word of a deleted ticket", yield* search("京都"), [])
  same("a new word", yield* search("ethernet"), [`${orgId} joined`])
  same("an old and a new ticket", yield* search("obrien"), [`${orgId} new`, `${orgId} joined`])
  const twin = { orgId, name: "Twin", badges: [], email: "zoe@example.COM" }
  yield* fails("DuplicateKey", (yield* Client).collection(Contacts).add(twin, patiently))
})
