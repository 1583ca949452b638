/** `distri db triggers` and `distri db history`. */
import { Client } from "@distri/core"
import { type Entry, listTriggers, readHistory } from "@distri/core/operator/triggers"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Struct from "effect/Struct"
import { withClient } from "../terminal/Connection.ts"
import { countFlag, optionalArgument, textFlag } from "../terminal/Flags.ts"
import { describe, note, notFound, reportAll } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import { collection } from "./Arguments.ts"
import { listCascades } from "./Cascades.ts"

export const triggers = Command.make(
  "triggers",
  {},
  Effect.fnUntraced(function* () {
    const all = yield* listTriggers(yield* Client, /* asksOthers */ true)
    if (all.length === 0) return yield* note("no collection has a trigger or a history")
    yield* reportAll(all.map(Struct.omit(["isDeclared"])), {
      COLLECTION: (one) => one.collection,
      TRIGGER: ({ isHistory, name }) => (isHistory ? `${name} (history)` : name),
      ON: ({ on }) => on.join(", "),
      NODES: ({ dissent }) => dissent.join("; ") || "all"
    })
    if ((yield* listCascades).length > 0)
      yield* note(
        "a cascade is under way, whose triggers are still due; start a backfill only once distri db cascades lists none"
      )
  })
).pipe(
  describe(
    "Lists the triggers and histories, and whether all nodes run them. Requires the cloud key, if the cloud has one",
    "distri db triggers"
  ),
  withClient
)

export const history = Command.make(
  "history",
  {
    collection,
    id: optionalArgument("ID", "The _id of the document. Without it, shows all documents"),
    user: textFlag("user", "ID", "Shows only the changes by this user"),
    operator: textFlag("operator", "NAME", "Shows only the changes by this operator"),
    limit: countFlag("limit", "The most entries to show. Default: 50")
  },
  Effect.fnUntraced(function* ({ collection, id: documentId, limit = 50, operator, user }) {
    const client = yield* Client
    const tests = Object.entries({ documentId, operator, user }).filter(
      ([, it]) => it !== undefined
    )
    if (limit === 0) return yield* failCommand("--limit must be at least 1")
    const entries = yield* readHistory(
      client,
      collection,
      Object.fromEntries(tests) as {},
      limit + 1
    )
    if (entries === undefined) {
      const recorded = (yield* listTriggers(client)).filter(({ isHistory }) => isHistory)
      const own = recorded.find(({ name }) => name === collection)
      if (own)
        return yield* failCommand(
          `${collection} is a history; run: distri db history ${own.collection}`
        )
      return yield* recorded.length === 0
        ? failCommand("no collection has a history; declare one with History.make")
        : notFound(
            "collection with a history",
            collection,
            recorded.map((each) => each.collection)
          )
    }
    if (entries.length === 0) return yield* note("the history has no such entries")
    yield* reportAll(entries.slice(0, limit), {
      AT: ({ at }) => at.toISOString(),
      DOCUMENT: (entry) => entry.documentId,
      ACTION: ({ action }) => action,
      BY: authorOf,
      CHANGES: changesOf
    })
    if (entries.length > limit) yield* note("there are older entries; raise --limit to see them")
  })
).pipe(
  describe(
    "Shows who changed which fields of a collection that has a history, newest first. With --json, no value is shortened",
    "distri db history tickets t1",
    "distri db history tickets --user u1 --limit 200"
  ),
  withClient
)

const authorOf = ({ operator, service, user }: Entry) => {
  if (operator !== undefined) return `operator ${operator}`
  return user === undefined ? service : `user ${user} (${service})`
}

const changesOf = ({ action, changes, isErased }: Entry) => {
  if (isErased) return "(erased)"
  const describeChange = ({ after, before, field, isOmitted }: Entry["changes"][number]) => {
    if (isOmitted) return `${field}: (too large)`
    return `${field}: ${action === "update" ? `${show(before)} → ${show(after)}` : show(before === undefined ? after : before)}`
  }
  return changes.map(describeChange).join(", ")
}

const show = (value: unknown) => {
  const text = JSON.stringify(value) ?? "(none)"
  return text.length > 40 ? `${text.slice(0, 39)}…` : text
}
