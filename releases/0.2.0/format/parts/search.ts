/** The index of words, the indexes with `$folded` and `$sparse`, and a large mutation. */
import { asSystem, Collection, Database } from "distri"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { Contacts, Escalate, Import, ListContacts, matching } from "../app/search.ts"
import { Search, Tickets } from "../app/search.ts"
import { call, patiently, same } from "./calls.ts"

const tickets = Database.useSync(({ documents }) => Collection.over(documents, Tickets))
const contacts = Database.useSync(({ documents }) => Collection.over(documents, Contacts))

/** More words than a document may have entries in the index. */
const manyWords = Array.from({ length: 4200 }, (_, number) => number.toString(36)).join(" ")

const texts = {
  short: ["Printer"],
  long: ["The printer on the second floor is out of paper", "Somebody has ordered paper"],
  repeated: ["Printer, printer, printer", "No toner"],
  prefix: ["Printers and printing"],
  joined: ["Wi-Fi is down", "Ask O'Brien"],
  accents: ["Crème brûlée in der Straße", "ＦＵＬＬ width"],
  scripts: ["東京都のプリンター", "Принтер не работает", "프린터 고장"],
  wordless: ["🦊 !!!"],
  edited: ["A typo in the subjcet"],
  deleted: ["A printer that is gone"]
}

const searches = [
  "printer",
  "print",
  "paper floor",
  "wifi",
  "obrien",
  "CREME strasse full",
  "京都",
  "ぷりんた",
  "принтер",
  "프린",
  "subject",
  "escalated emile",
  "urgent",
  "imported",
  "subjcet",
  "spam"
]

const people = [
  { name: "Zoë", email: "Zoë@Example.com", badges: [] },
  { name: "Émile", badges: [] },
  { name: "adam", badges: [] },
  { name: "Ørsted", email: "", badges: [] },
  { name: "Eve", badges: [] }
]

export const write = Effect.fnUntraced(
  function* (round: number) {
    const orgId = `org ${round}`
    const { add, update, delete: remove } = yield* tickets
    for (const [name, [subject, ...notes]] of Object.entries(texts)) {
      yield* add({ _id: `${orgId} ${name}`, orgId, subject: subject!, notes })
    }
    yield* update(`${orgId} edited`, { set: { subject: "A typo in the subject" } })
    yield* remove(`${orgId} deleted`)
    if (round === 1) {
      yield* add({ _id: `${orgId} wordy`, orgId, subject: "Printer codes", notes: [manyWords] })
    }

    const all = people.map((person) => ({ ...person, _id: `${orgId} ${person.name}`, orgId }))
    yield* (yield* contacts).addAll(all)
    yield* call(Escalate, { orgId, text: "printer" })
    yield* call(Import, orgId)

    const found: Record<string, ReadonlyArray<string>> = {}
    for (const text of searches) found[text] = yield* call(Search, { orgId, text })
    return { orgId, found, byName: yield* call(ListContacts, orgId) }
  },
  (effect) => asSystem(effect)
)

export type Stored = Effect.Success<ReturnType<typeof write>>

export const check = Effect.fnUntraced(
  function* ({ orgId, found, byName }: Stored) {
    for (const [text, ids] of Object.entries(found)) {
      same(`the search for ${text}`, yield* call(Search, { orgId, text }), ids)
    }
    same("the contacts by name", yield* call(ListContacts, orgId), byName)

    // A read of every document would give the same results.
    const { explain } = (yield* Database).documents
    const words = matching({ orgId, text: "printer" })
    const byWords = yield* explain({ collection: "tickets", filter: words }, patiently)
    same("the index of a search", byWords.index, "search")
    const folded = { orgId, name: { $folded: "ZOE" } }
    const byFolded = yield* explain({ collection: "contacts", filter: folded }, patiently)
    same("the index of a folded name", [byFolded.index, byFolded.matched], ["name", 1])
  },
  (effect) => asSystem(effect)
)

/** The old entries of the indexes follow new writes, and refuse duplicates. */
export const goOn = Effect.fnUntraced(
  function* ({ orgId }: Stored) {
    const { add, update, delete: remove } = yield* tickets
    yield* update(`${orgId} joined`, { set: { subject: "Ethernet is down" } }, patiently)
    yield* remove(`${orgId} scripts`, patiently)
    yield* add({ _id: `${orgId} new`, orgId, subject: "O'Brien", notes: [] }, patiently)
    const search = (text: string) => call(Search, { orgId, text })
    same("a word that was replaced", yield* search("wifi"), [])
    same("a word of a deleted ticket", yield* search("京都"), [])
    same("a new word", yield* search("ethernet"), [`${orgId} joined`])
    same("an old and a new ticket", yield* search("obrien"), [`${orgId} new`, `${orgId} joined`])

    const { add: addContact } = yield* contacts
    const contact = { orgId, name: "Newcomer", badges: [] }
    yield* addContact(contact, patiently)
    const refusal = yield* Effect.flip(
      addContact({ ...contact, email: "zoe@example.COM" }, patiently)
    )
    assert.equal(refusal._tag, "DuplicateKey")
  },
  (effect) => asSystem(effect)
)
