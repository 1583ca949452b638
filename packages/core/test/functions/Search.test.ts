/** Search in queries and mutations, under rules. The store's tests have the words and the order. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Collection, db } from "../../src/index.ts"
import { settle } from "./liveCloud.ts"
import { once } from "./mutations.ts"
import { inOrgs, Look, lookup, Me, Run, start, test, Tickets, tickets } from "./tenants.ts"

const { String: Text } = Schema

class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Text, org: Text, subject: Text, body: Text }),
  indexes: [{ name: "search", keys: ["org", "subject.$words", "body.$words"] }]
}) {}

const notes = db(Notes)
const add = (_id: string, body: string, org = "a") =>
  notes.add({ _id, org, subject: "Paper", body })
const filter = { $search: { text: "paper jam", fields: ["subject", "body"] } } as const
const query = { filter, sort: [["$score", -1]], limit: 2 } as const
const idsOf = (all: ReadonlyArray<{ _id: string }>) => all.map(({ _id }) => _id).join()

const own = { read: inOrgs, write: inOrgs }

/** A scan would exceed `maxScanned`. */
const startFilled = Effect.tap(
  start(Layer.mergeAll(lookup, Notes.rules(Me, own), Tickets.rules(Me, own)), {
    databaseLimits: { maxScanned: 20 }
  }),
  ({ store }) => {
    const others = Array.from({ length: 50 }, (_, n) => add(`x${n}`, "tray"))
    const matches = [add("1", "jam jam"), add("2", "jam"), add("3", "jams"), add("4", "jam", "b")]
    return store(Effect.all([...matches, ...others], { discard: true }))
  }
)

test("[TX5] under rules, pages and totals of a search use the tenant's words", function* () {
  const { call } = yield* startFilled
  const pages = Effect.gen(function* () {
    const first = yield* notes.page({ ...query, total: true })
    const second = yield* notes.page({ ...query, cursor: first.next })
    return [idsOf(first.documents), idsOf(second.documents), first.total]
  })
  for (const service of [Look, Run]) assert.deepEqual(yield* call(service, pages), ["1,2", "3", 3])
  yield* call(Run, Effect.asVoid(notes.deleteAll(filter)))
  const counts = ["ada", "bob"].map((id) => call(Look, notes.count(filter), id))
  assert.deepEqual(yield* Effect.all(counts), [0, 1])
})

test("[TX3] a live search runs only for a write that enters or leaves its result", function* () {
  const { live, store } = yield* startFilled
  const runs: Array<string> = []
  yield* live(
    Look,
    Effect.map(notes.find(query), (found) => runs.push(idsOf(found)))
  )
  for (const write of [
    add("other tenant", "jam jam jam", "b"),
    add("other words", "toner"),
    add("too low", "jammed"),
    add("5", "jam jam jam"),
    notes.update("1", { set: { subject: "Fruit" } })
  ])
    yield* Effect.andThen(settle, store(Effect.asVoid(write)))
  yield* settle
  assert.deepEqual(runs, ["1,2", "5,1", "5,2"])
})

test("[TX1] a mutation finds its own writes, and runs again after a new match", function* () {
  const { call, store } = yield* startFilled
  const overtake = yield* once(store(Effect.asVoid(add("5", "jam"))))
  const step = add("6", "jam").pipe(Effect.andThen(notes.count(filter)), Effect.tap(overtake))
  assert.equal(yield* call(Run, step), 5)
})

test("[TX10] a query finds variants, also live, and a mutation only the plain words", function* () {
  const { call, live, store } = yield* startFilled
  const typed = { filter: { $search: { text: "wifi 반", fields: ["body"] } } } as const
  const runs: Array<number> = []
  yield* live(
    Look,
    Effect.map(notes.count(typed.filter), (count) => runs.push(count))
  )
  for (const [id, body] of ["Wi\u2011Fi 반", "wifi 바나나", "wifi 반"].entries())
    yield* Effect.andThen(settle, store(Effect.asVoid(add(`v${id}`, body))))
  yield* settle
  assert.deepEqual(runs, [0, 1, 2, 3])
  const read = Effect.gen(function* () {
    const best = { ...typed, sort: [["$score", -1]], limit: 2 } as const
    const { documents, next } = yield* notes.page(best)
    const rest = next === undefined ? [] : (yield* notes.page({ ...best, cursor: next })).documents
    const groups = yield* notes.distinct("body", typed.filter)
    return [
      documents[0]!._id,
      documents.length + rest.length,
      yield* notes.count(typed.filter),
      groups.length
    ]
  })
  assert.deepEqual(yield* call(Look, read), ["v2", 3, 3, 3])
  // With a write, the log repeats the reads.
  assert.deepEqual(yield* call(Run, Effect.andThen(add("other", "tray"), read)), ["v2", 1, 1, 1])
  yield* call(Run, Effect.asVoid(notes.deleteAll(typed.filter)))
  assert.equal(yield* call(Look, notes.count(typed.filter)), 2)
})

test("a rule's search names fields of the schema", function* (takeLog) {
  const mistyped = Effect.succeed({ $search: { text: "a", fields: ["bye"] } } as const)
  // @ts-expect-error: no such field
  const { call } = yield* start(Layer.merge(lookup, Tickets.rules(Me, { read: () => mistyped })))
  yield* call(Look, tickets.count())
  assert.include(takeLog(), `a filter on "bye"`)
})
