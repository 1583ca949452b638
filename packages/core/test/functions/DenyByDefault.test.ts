/** What a node with users refuses. `distri/test/gate` has every door at every place. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Option, Schema } from "effect"
import { builtInServices } from "../../src/cloud/builtInServices.ts"
import { asSystem, Client, Collection, db, StatsService } from "../../src/index.ts"
import {
  Guarded,
  inOrgs,
  Look,
  lookup,
  Me,
  PlainOpen,
  refusalOf,
  Seats,
  Sessions,
  start,
  type Step,
  test,
  Tickets
} from "./tenants.ts"

const document = Schema.Struct({ _id: Schema.String })
class Drafts extends Collection.make("drafts", { document }) {}
class Plans extends Collection.make("plans", { document, open: true }) {}

const rules = Layer.merge(lookup, Tickets.rules(Me, { read: inOrgs }))
const listed = { collections: [Sessions, Seats, Tickets, Plans] }
const hi = Effect.succeed("hi")
const direct = (name: string) => Client.use(({ documents }) => documents.count(name))

test("[AC10] a node with users does not start with a collection that is undecided", function* () {
  for (const [options, words] of [
    [{ collections: [Tickets, Drafts] }, "drafts has no rules; add its rules"],
    [{ collections: [Collection.make("tickets", { document, open: true })] }, "is not open"],
    [{ database: "clients" }, "name who may use all documents"],
    [{ closed: true }, "remove it"]
  ] as const)
    assert.include(yield* refusalOf(Effect.scoped(start(rules, options))), words)
})

test("[AC10] it refuses one that it does not list, to all but the system", function* (takeLog) {
  const { call } = yield* start(rules, listed)
  for (const [service, step] of [
    [Look, db(Drafts).count()],
    [PlainOpen, Effect.orElseSucceed(direct(Drafts.collection), () => 0)]
  ] as const) {
    assert.equal(yield* call(service, step), "ServiceFailed")
    assert.include(takeLog(), "a node with users denies by default")
    assert.isNumber(yield* call(service, asSystem(step as Step)))
  }
  assert.deepEqual(
    [yield* call(Look, db(Plans).count()), yield* call(PlainOpen, direct("plans"))],
    [0, 0]
  )
})

test("[AC10] [SE15] a guard or lookup admits only by true or a document", function* () {
  let [ofGuard, ofLookup]: Array<unknown> = [true, true]
  const policy = Layer.merge(
    rules,
    Me.toLayer(() => Effect.succeed(ofLookup))
  )
  const { call } = yield* start(policy, { guard: () => Effect.succeed(ofGuard) })
  const found = { _id: "a" }
  for (const [values, expected] of [
    [[true, found, Option.some(found)], "hi"],
    [[undefined, 1, [found], Option.some(undefined), { id: "ada" }], "NotAuthorized"],
    [[false, null, Option.none()], "NotAuthorized"]
  ] as const)
    for (const value of values)
      for ([ofGuard, ofLookup] of [
        [value, true],
        [true, value]
      ])
        assert.equal(yield* call(Guarded, hi), expected, JSON.stringify([ofGuard, ofLookup]))
})

/** They give no access to documents, or run queries. Any other built-in service has to be among `guardedServices`. */
const ungated = [
  "Stats",
  "distri/DetailedStats",
  "distri/DashboardStats",
  "distri/Diagnosis",
  "distri/EngineStats",
  "distri/IndexStats",
  "distri/ReplicaStats",
  "distri/MissingIndexes",
  "distri/ListLimits",
  "distri/ReadRoster",
  "distri/Live"
]

test("[AC8] a handler reaches no built-in service past the gate", function* (takeLog) {
  const { call, client } = yield* start(rules, listed)
  const { services } = yield* client.call(StatsService, undefined)
  const offered = services.map(({ name }) => name).filter((name) => name.startsWith("distri/"))
  const reached: Array<string> = []
  for (const name of new Set([...builtInServices.requests.keys(), ...offered])) {
    const send = (own: typeof client) => own.sendDataWithParams(new Uint8Array(), name, ["tickets"])
    yield* call(PlainOpen, Effect.ignore(Client.use(send)))
    if (!takeLog().includes("asSystem(...)")) reached.push(name)
  }
  assert.sameMembers(reached, ungated)
})
