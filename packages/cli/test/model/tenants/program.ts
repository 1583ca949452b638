/**
 * Teams, whose deletion both clears and deletes tasks. Triggers write the changed task, its parent, a total, and a
 * channel with a new id. Those of signups ignore deletes. Members and tasks own schedules.
 */
import { asSystem, Collection, db } from "@distri/core"
import { Effect, Option, Schema } from "effect"
import { deepStrictEqual } from "node:assert"
import { Queue } from "../../../../cluster/src/index.ts"
import { type Doc, idOf, type Name, names, type State, tallyId } from "./model.ts"

const { Boolean, Int, NullOr, String: Id, Struct } = Schema
const base = { _id: Id, team: Id }

const Teams = Collection.make("teams", {
  document: Struct(base),
  triggers: [{ name: "channel", on: ["add"] }],
  open: true
})
const ofTeam = {
  document: Struct(base),
  references: { team: { to: Teams, onDelete: "cascade" } },
  open: true
} as const
const Channels = Collection.make("channels", {
  ...ofTeam,
  indexes: [{ name: "team", keys: ["team"], unique: true }]
})
const Members = Collection.make("members", ofTeam)
const Projects = Collection.make("projects", ofTeam)
const Tasks = Collection.make("tasks", {
  document: Struct({
    ...base,
    project: Id,
    parent: NullOr(Id),
    assignee: NullOr(Id),
    points: Int,
    subtasks: Int,
    isUnassigned: Boolean
  }),
  references: {
    project: { to: Projects, onDelete: "cascade" },
    parent: { to: "tasks", onDelete: "cascade" },
    assignee: { to: Members, onDelete: "clear" }
  },
  triggers: ["flag", "subtasks", "total"],
  open: true
})
const Totals = Collection.make("totals", { document: Struct({ ...base, points: Int }), open: true })
const Signups = Collection.make("signups", {
  ...ofTeam,
  triggers: [
    { name: "bonus", on: ["add"] },
    { name: "tally", on: ["add"] }
  ]
})
const Bonuses = Collection.make("bonuses", {
  document: Struct({ ...base, signup: Id }),
  open: true
})
const Tallies = Collection.make("tallies", {
  document: Struct({ ...base, points: Int }),
  open: true
})

export const collections: Record<Name, any> = {
  teams: Teams,
  channels: Channels,
  members: Members,
  projects: Projects,
  tasks: Tasks,
  totals: Totals,
  signups: Signups,
  bonuses: Bonuses,
  tallies: Tallies
}

export class Reminders extends Queue.make("reminders", Int) {}

/** A trigger that `checksState` stops at the first mismatch, which hides its later consequences. */
const handlersOf = (checksState: boolean) => [
  Teams.trigger("channel", ({ id }) => Effect.asVoid(db(Channels).add({ team: id }))),
  Signups.trigger("bonus", ({ after, id }) =>
    Effect.asVoid(db(Bonuses).add({ team: after!.team, signup: id }))
  ),
  Signups.trigger("tally", () =>
    db(Tallies).update(tallyId, { inc: { points: 1 }, set: { team: "z" } }, { upsert: true })
  ),
  Tasks.trigger("flag", function* ({ after, id }) {
    if (after && after.isUnassigned !== (after.assignee === null))
      yield* db(Tasks).update(id, { set: { isUnassigned: after.assignee === null } })
  }),
  Tasks.trigger("subtasks", function* ({ after, before }) {
    if (before?.parent === after?.parent) return
    if (before?.parent)
      yield* db(Tasks).updateAll({ _id: before.parent }, { inc: { subtasks: -1 } })
    if (after?.parent) yield* db(Tasks).updateAll({ _id: after.parent }, { inc: { subtasks: 1 } })
  }),
  Tasks.trigger("total", function* ({ after, before, id }) {
    const { team } = (after ?? before)!
    const points = (after?.points ?? 0) - (before?.points ?? 0)
    if (points === 0) return
    if (checksState)
      deepStrictEqual(after, Option.getOrUndefined(yield* db(Tasks).get(id)), "the state differs")
    const changes = { inc: { points }, set: { team } }
    yield* db(Totals).update(idOf(team, "totals"), changes, { upsert: true })
  })
]

/** The order of the collections decides whether a cascade first clears a task, or deletes it. */
export const programOf = (seed: number) => ({
  parts: {
    collections: (seed % 2 === 0 ? names : names.toReversed()).map((name) => collections[name]),
    handlers: handlersOf(seed % 3 === 2),
    // Any worker makes the node fire schedules. Their jobs may as well stay open, which costs less.
    workers: [],
    hasJobs: true
  }
})

/** In the form of `withDerived`. */
export const read = asSystem(function* () {
  const documents: Array<Doc> = []
  for (const name of names)
    for (const each of yield* db(collections[name]).find() as Effect.Effect<any> as Effect.Effect<
      Array<Doc>
    >)
      if (name === "channels") documents.push({ ...each, _id: idOf(each.team, name) })
      else if (name === "bonuses") documents.push({ ...each, _id: `${each.signup}-bonus` })
      else if (name !== "totals" || each.points !== 0) documents.push(each)
  const schedules = (yield* Reminders.listSchedules()).map(({ id, value }) => [id, value])
  return { documents, schedules: Object.fromEntries(schedules) } as State
})
