/** The state in which a trigger runs matches the change that it gets. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, Layer, Option, Schema } from "effect"
import { onPostgres } from "../../../harness/tags.ts"
import { CascadedMax } from "@distri/functions/references/cascade"
import { Collection, db, History } from "../../src/index.ts"
import { test } from "./mutations.ts"
import { run, untilSwept } from "./referring.ts"
import { range } from "./topics.ts"

const { Int, NullOr, String: _id, Struct } = Schema

const Orgs = Collection.make("orgs", { document: Struct({ _id }) })
const ofOrg = {
  document: Struct({ _id, org: Schema.String }),
  references: { org: { to: Orgs, onDelete: "cascade" } }
} as const
const [Members, Projects] = [Collection.make("members", ofOrg), Collection.make("projects", ofOrg)]
const Tasks = Collection.make("tasks", {
  document: Struct({ _id, project: Schema.String, assignee: NullOr(Schema.String), n: Int }),
  references: {
    project: { to: Projects, onDelete: "cascade" },
    assignee: { to: Members, onDelete: "clear" }
  },
  triggers: ["first", "second"]
})
const Changes = History.make("changes", { of: Tasks, fields: ["assignee"], retention: "1 day" })
type Change = Collection.Change<Collection.Type<typeof Tasks>>

const tasks = db(Tasks)
const task = (id: string, n = 0) => ({ _id: id, project: "p", assignee: "m", n })
const addParents = Effect.all([
  db(Orgs).add({ _id: "o" }),
  db(Members).add({ _id: "m", org: "o" }),
  db(Projects).add({ _id: "p", org: "o" })
])
const textOf = (it: Change["after"]) => (it ? `${it.assignee}${it.n}` : "")

/** The second trigger lists its calls, and fails unless `db` returns its `after`. */
const observed = (first: (change: Change) => Effect.Effect<unknown, unknown, any>) => {
  const seen = new Set<string>()
  const second = Tasks.trigger("second", function* ({ after, before, id }) {
    assert.deepEqual(Option.getOrUndefined(yield* tasks.get(id)), after)
    seen.add(`${id} ${textOf(before)}>${textOf(after)}`)
  })
  const layers = Layer.merge(Tasks.trigger("first", first) as never, second) as Layer.Layer<never>
  return { layers, seen }
}

// With 22, the mutation has room to clear the task, but not to delete it. With 0, the leader does everything.
for (const cascadedMax of [500, 22, 0])
  for (const parents of [
    [Members, Projects],
    [Projects, Members]
  ]) {
    const { layers, seen } = observed(() => Effect.void)
    onPostgres(test)(
      `[TG16] a task that a cascade clears and deletes is only deleted (room for ${cascadedMax}, ${parents[0]!.collection} first)`,
      function* (cloud) {
        yield* run(cloud, Effect.andThen(addParents, tasks.add(task("a"))))
        seen.clear()
        const closing = Effect.provideService(db(Orgs).delete("o"), CascadedMax, cascadedMax)
        assert.equal(yield* run(cloud, closing), "done")
        yield* untilSwept(cloud)
        assert.deepEqual([...seen], ["a m0>"])
        assert.equal(yield* cloud.client.documents.count("changes", { action: "delete" }), 1)
      },
      { collections: [Orgs, ...parents, Tasks, Changes], layers }
    )
  }

{
  const { layers, seen } = observed(({ after, before, id }) => {
    if (before || !after) return Effect.void
    if (id === "t0")
      return Effect.all([tasks.update("t1", { inc: { n: 5 } }), tasks.delete("t2")] as const)
    return id === "t3" ? tasks.update(id, { inc: { n: 1 } }) : Effect.void
  })
  test(
    "[TG16] a trigger gets the net change of a document that an earlier trigger has written",
    function* (cloud) {
      const adding = tasks.addAll(range(4).map((at) => task(`t${at}`)))
      assert.equal(yield* run(cloud, Effect.andThen(addParents, adding)), "done")
      assert.deepEqual([...seen], ["t0 >m0", "t1 >m5", "t3 >m1"])
    },
    { collections: [Orgs, Members, Projects, Tasks, Changes], layers }
  )
}
