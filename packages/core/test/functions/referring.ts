/** Collections with references of each kind, and a cloud that has them. */
import { Effect, Schedule, Schema } from "effect"
import { ListCascades } from "@distri/features/upgrades/DataServices"
import { DbWrite } from "@distri/functions/DbWrite"
import { CascadedMax } from "@distri/functions/references/cascade"
import { Collection, db } from "../../src/index.ts"
import { bodyOf, type Cloud, test as testWith } from "./mutations.ts"

const _id = Schema.String

export class Orgs extends Collection.make("orgs", {
  document: Schema.Struct({ _id, until: Schema.optionalKey(Schema.Date) }),
  expires: "until"
}) {}
export class Staff extends Collection.make("staff", {
  document: Schema.Struct({ _id, org: Schema.String }),
  references: { org: { to: Orgs, onDelete: "cascade" } }
}) {}
export class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({
    _id,
    org: Schema.String,
    owner: Schema.optionalKey(Schema.String),
    reviewer: Schema.optionalKey(Schema.NullOr(Schema.String)),
    watchers: Schema.optionalKey(Schema.Array(Schema.String)),
    author: Schema.optionalKey(Schema.String),
    views: Schema.optionalKey(Schema.Int)
  }),
  references: {
    org: { to: Orgs, onDelete: "cascade" },
    owner: { to: Staff, onDelete: "clear" },
    reviewer: { to: Staff, onDelete: "clear" },
    watchers: { to: Staff, onDelete: "clear" },
    author: { to: Staff }
  }
}) {}
class Comments extends Collection.make("comments", {
  document: Schema.Struct({ _id, ticket: Schema.String }),
  references: { ticket: { to: "tickets", onDelete: "cascade" } }
}) {}

export const collections = [Orgs, Staff, Tickets, Comments]
export const [orgs, staff, tickets, comments] = [db(Orgs), db(Staff), db(Tickets), db(Comments)]

export const test: typeof testWith = (name, body, options) =>
  testWith(name, body, { collections, ...options })

export type Step = Effect.Effect<unknown, any, any>

/** Returns the message of an error that the mutation has caught. */
export const run = (cloud: Cloud, step: Step) =>
  cloud.run(bodyOf(Effect.match(step, { onSuccess: () => "done", onFailure: (it) => it.message })))

/** Leaves the whole cascade to the leader. */
export const later = (step: Step): Step => Effect.provideService(step, CascadedMax, 0)

/** As an operator does it. A typed `unset` would store the default. */
export const removeField = (definition: Collection.Any, id: string, path: string) =>
  DbWrite.use((write) =>
    write(definition, {
      _tag: "UpdateDocument",
      collection: definition.collection,
      id,
      unset: [path]
    })
  )

export const storedIds = ({ client }: Cloud, collection: string) =>
  Effect.map(client.documents.distinct(collection, "_id"), (ids) => ids.join())

export const untilSwept = ({ client }: Cloud) =>
  Effect.repeat(client.call(ListCascades, undefined), {
    until: ({ length }) => length === 0,
    schedule: Schedule.spaced("50 millis")
  })

/** The organisations `a` and `b`, each with one of everything. */
export const fill = (cloud: Cloud) =>
  cloud.run(function* () {
    for (const org of ["a", "b"]) {
      yield* orgs.add({ _id: org })
      yield* staff.add({ _id: `s${org}`, org })
      yield* tickets.add({ _id: `t${org}`, org, author: `s${org}` })
      yield* comments.add({ _id: `c${org}`, ticket: `t${org}` })
    }
  })
