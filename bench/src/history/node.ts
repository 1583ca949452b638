/** A node that serves `app.ts`. It takes the flags of `log/node.ts`. */
import { Collection, db, History } from "@distri/core"
import { makeBy } from "effect/Array"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { runNode } from "../log/runNode.ts"
import { AddTickets, Plain, Recorded, Services } from "./app.ts"

const { Int, String: Text, Struct } = Schema

const Orgs = Collection.make("orgs", { document: Struct({ _id: Text }) })
const options = {
  document: Struct({ _id: Text, org: Text, title: Text, votes: Int }),
  references: { org: { to: Orgs, onDelete: "cascade" } }
} as const
const [Notes, Tickets] = [Collection.make("notes", options), Collection.make("tickets", options)]
const TicketHistory = History.make("ticket-history", {
  of: Tickets,
  fields: ["title", "votes"],
  tenant: "org",
  retention: "1 day"
})

const addTickets = AddTickets.toLayer(function* (count) {
  const all = makeBy(count, (at) => ({ _id: `t${at}`, org: "acme", title: `No. ${at}`, votes: 0 }))
  yield* db(Orgs).add({ _id: "acme" })
  yield* db(Notes).addAll(all)
  yield* db(Tickets).addAll(all)
})

runNode(
  Services,
  Layer.mergeAll(
    addTickets,
    Plain.toLayer((id) => db(Notes).update(id, { inc: { votes: 1 } })),
    Recorded.toLayer((id) => db(Tickets).update(id, { inc: { votes: 1 } }))
  ),
  { collections: [Orgs, Notes, Tickets, TicketHistory] }
)
