import { assert, it } from "@effect/vitest"
import { Client, Collection, db, Mutation, Query } from "distri"
import { App } from "distri/app"
import { Sim } from "distri/simulation"
import { Effect, Option, Random, Schema } from "effect"

class Pages extends Collection.make("pages", {
  document: Schema.Struct({ _id: Schema.String, visits: Schema.Int }),
  open: true
}) {}

class Visit extends Mutation.make("Visit", { payload: Schema.String }) {}

class Visits extends Query.make("Visits", { payload: Schema.String, success: Schema.Int }) {}

const visit = Visit.toLayer(function* (name) {
  yield* db(Pages).update(name, { inc: { visits: 1 } }, { upsert: true })
})

const visits = Visits.toLayer(function* (name) {
  const page = yield* db(Pages).get(name)
  return Option.isSome(page) ? page.value.visits : 0
})

const app = App.make({
  name: "counter",
  api: [Visit, Visits],
  collections: [Pages],
  handlers: [visit, visits]
})

type Visitor = Sim.Client<"visit", void>

const visitor = ({ call, nodes, untilEnd }: Visitor) =>
  Effect.gen(function* () {
    const client = yield* Client
    const round = Effect.gen(function* () {
      yield* Effect.ignore(call("visit", client.call(Visit, "home")))
      yield* Effect.sleep(yield* Random.nextIntBetween(10, 100))
    })
    yield* untilEnd(round)
  }).pipe(Effect.provide(Client.layer({ seeds: nodes })))

const verifyCount = ({ history, nodes }: Visitor) =>
  Effect.gen(function* () {
    const client = yield* Client
    const counted = yield* client.call(Visits, "home")
    const asked = history()
    const answered = asked.filter(({ outcome }) => outcome !== undefined)
    assert.isAtLeast(counted, answered.length)
    assert.isAtMost(counted, asked.length)
  }).pipe(Effect.provide(Client.layer({ seeds: nodes })))

const options = {
  seeds: [1],
  nodes: 3,
  clients: 3,
  duration: "5 seconds" as const,
  rounds: 5,
  node: ({ address, others }: Sim.Node) => app.node({ listen: address, seeds: others }),
  client: visitor,
  verify: verifyCount,
  faults: Sim.faults({ partitions: true, resets: true, slowness: true }),
  check: [Sim.noStalls, Sim.noErrors]
}

it.effect("counts every visit once", () => Sim.passes(options), { timeout: 0 })
