/** References: `cascade`, `clear` and `refuse`, to another collection and to the same one. */
import { Client, Collection, db, DocumentNotFound, Mutation, Query } from "distri"
import { App } from "distri/app"
import { TestCloud } from "distri/simulation"
import { Effect, Schema } from "effect"
import { fails, has, run } from "./support.ts"

class People extends Collection.make("people", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}

class Tasks extends Collection.make("tasks", {
  document: Schema.Struct({
    _id: Schema.String,
    parentId: Schema.NullOr(Schema.String),
    billing: Schema.Struct({ payerId: Schema.String }),
    assigneeId: Schema.NullOr(Schema.String),
    reviewerId: Schema.optionalKey(Schema.String),
    watcherIds: Schema.Array(Schema.String)
  }),
  references: {
    parentId: { to: "tasks", onDelete: "cascade" },
    "billing.payerId": { to: People, onDelete: "refuse" },
    assigneeId: { to: People, onDelete: "clear" },
    reviewerId: { to: People, onDelete: "clear" },
    watcherIds: { to: People, onDelete: "clear" }
  },
  open: true
}) {}

class StillPays extends Schema.TaggedError<StillPays>()("StillPays", {}) {}

class Add extends Mutation.make("Add", { payload: Tasks.document, error: DocumentNotFound }) {}
class Remove extends Mutation.make("Remove", { payload: Schema.String }) {}
class Leave extends Mutation.make("Leave", { payload: Schema.String, error: StillPays }) {}
class List extends Query.make("List", { success: Schema.Array(Tasks.document) }) {}

const app = App.make({
  api: [Add, Remove, Leave, List],
  collections: [People, Tasks],
  handlers: [
    Add.toLayer((task) => Effect.asVoid(db(Tasks).add(task))),
    Remove.toLayer((id) => Effect.asVoid(db(Tasks).delete(id))),
    Leave.toLayer(function* (id) {
      yield* db(People)
        .delete(id)
        .pipe(Effect.catchTag("ConditionFailed", () => new StillPays()))
    }),
    List.toLayer(() => db(Tasks).find({}))
  ]
})

const program = Effect.gen(function* () {
  const { call } = yield* Client
  const people = yield* TestCloud.collection(People)
  for (const _id of ["ada", "bob"]) yield* people.add({ _id })

  const roles = {
    billing: { payerId: "ada" },
    assigneeId: "bob",
    reviewerId: "bob",
    watcherIds: ["ada", "bob"]
  }
  const parents = { other: null, root: null, child: "root", grandchild: "child" }
  for (const [_id, parentId] of Object.entries(parents))
    yield* call(Add, { _id, parentId, ...roles })
  yield* fails("DocumentNotFound", call(Add, { _id: "orphan", parentId: "missing", ...roles }))

  yield* call(Remove, "root")
  yield* fails("StillPays", call(Leave, "ada"))
  has(yield* call(List, undefined), [{ _id: "other", ...roles }])

  yield* call(Leave, "bob")
  has(yield* call(List, undefined), [
    { assigneeId: null, reviewerId: undefined, watcherIds: ["ada"] }
  ])
})

await run(Effect.provide(program, TestCloud.layer(app)))
console.log("ok references: cascade, clear, refuse")
