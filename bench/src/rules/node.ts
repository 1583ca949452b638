/** A node that serves `app.ts`. It takes the flags of `log/node.ts`. */
import { asSystem, Collection, db } from "@distri/core"
import { makeBy } from "effect/Array"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { runNode } from "../log/runNode.ts"
import { AddTenant, Member, Open, Page, Ruled, Services, ticketsOfTenant } from "./app.ts"

const { Int, String: Text, Struct } = Schema
const document = Struct({ _id: Text, org: Text, number: Int, title: Text })

const sessions = db(Collection.make("sessions", { open: true, document: Struct({ _id: Text }) }))
const seats = db(
  Collection.make("seats", {
    open: true,
    document: Struct({ _id: Text, orgs: Schema.Array(Text) })
  })
)
const notes = db(Collection.make("notes", { open: true, document }))
const Tickets = Collection.make("tickets", {
  document,
  indexes: [{ name: "org", keys: ["org", "number"] }]
})

const addTenant = AddTenant.toLayer(function* (org) {
  const tickets = makeBy(ticketsOfTenant, (number) => ({
    _id: `${org}/${number}`,
    org,
    number,
    title: org
  }))
  yield* sessions.add({ _id: org })
  yield* seats.add({ _id: org, orgs: [org] })
  yield* notes.add(tickets[0])
  yield* asSystem(db(Tickets).addAll(tickets))
})

runNode(
  Services,
  Layer.mergeAll(
    addTenant,
    Member.toLayer(({ id }) => sessions.getOrFail(id)),
    Tickets.rules(Member, {
      *read({ id }) {
        return { org: { $in: (yield* seats.getOrFail(id)).orgs } }
      }
    }),
    Ruled.toLayer((org) => Effect.map(db(Tickets).getOrFail(`${org}/0`), ({ title }) => title)),
    Open.toLayer((org) => Effect.map(notes.getOrFail(`${org}/0`), ({ title }) => title)),
    Page.toLayer(() =>
      Effect.map(
        db(Tickets).page({ sort: [["number", -1]], limit: 20, total: true }),
        ({ total }) => total
      )
    )
  )
)
