/** `Sim.check` of an `App` finds a data leak without an invariant, and `exposures` accepts it. */
import { asSystem, db, Query } from "distri"
import { App } from "distri/app"
import { Sim } from "distri/simulation"
import { Effect, Schema } from "effect"
import * as Desk from "./desk.ts"
import { fails, has } from "./support.ts"

class Everything extends Query.make("Everything", {
  user: Desk.Me,
  success: Schema.Array(Desk.Notes.document)
}) {}

const everything = Everything.toLayer(() => asSystem(db(Desk.Notes).find({ limit: 20 })))
const app = App.make({ api: [Desk, Everything], collections: Desk, handlers: [Desk, everything] })

const program = Effect.gen(function* () {
  yield* fails("SimulationFailed", Sim.check(app, { seeds: 2 }))
  const { exposures } = yield* Sim.check(app, {
    seeds: 2,
    exposures: { Everything: { shows: ["notes"] } }
  })
  has(exposures[0], { service: "Everything", verb: "shows", target: String, isAccepted: true })
})

await Effect.runPromise(program)
console.log("ok check: a leak fails, unless it is accepted")
