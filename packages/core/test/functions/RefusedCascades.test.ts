/** A `refuse` reference that appears between a large delete's search and its commit. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { WalkLimits } from "@distri/functions/transaction/references"
import { long, onPostgres } from "../../../harness/tags.ts"
import { Collection, db } from "../../src/index.ts"
import { type Cloud, once, test as testWith } from "./mutations.ts"
import { later, Orgs, orgs, run, Staff, staff, type Step, storedIds } from "./referring.ts"

const _id = Schema.String

class Boards extends Collection.make("boards", {
  document: Schema.Struct({ _id, org: _id }),
  references: { org: { to: Orgs, onDelete: "cascade" } }
}) {}
class Cards extends Collection.make("cards", {
  document: Schema.Struct({ _id, board: _id, author: _id }),
  references: { board: { to: Boards, onDelete: "cascade" }, author: { to: Staff } }
}) {}
const [boards, cards] = [db(Boards), db(Cards)]

const test: typeof testWith = (name, body) =>
  testWith(name, body, { collections: [Orgs, Staff, Boards, Cards] })

const idsOf = (prefix: string, length: number) => Array.from({ length }, (_, at) => prefix + at)

const fill = (cloud: Cloud, cardCount = 5) =>
  cloud.run(function* () {
    for (const org of ["a", "b"]) {
      yield* orgs.add({ _id: org })
      yield* staff.add({ _id: org, org })
      yield* boards.add({ _id: org, org })
      yield* cards.addAll(idsOf(org, cardCount).map((id) => ({ _id: id, board: org, author: org })))
    }
  })

const remove = later(orgs.delete("a"))
const within = (limits: Partial<typeof WalkLimits.Service>, step = remove) =>
  Effect.provideService(step, WalkLimits, { ...WalkLimits.defaultValue(), ...limits })

const race = Effect.fnUntraced(function* (cloud: Cloud, step: Step, other: Step) {
  const between = yield* once(run(cloud, other))
  return yield* run(cloud, Effect.andThen(step, between))
})

const swap = Effect.all([cards.delete("a4"), cards.update("b4", { set: { author: "a" } })])

onPostgres(test)("[RF11] a delete notices a refuse that replaces another", function* (cloud) {
  yield* fill(cloud, 201)
  assert.include(yield* race(cloud, remove, swap), "cannot be deleted")
})

const changes: Record<string, Step> = {
  "a refuse on a later page": swap,
  "a target that moves into its cascade": staff.update("b", { set: { org: "a" } }),
  "a referrer's parent that moves out of its cascade": boards.update("a", { set: { org: "b" } })
}
for (const [name, change] of Object.entries(changes))
  for (const searches of [200, 0])
    onPostgres(test)(
      `[RF11] a delete with ${searches} searches notices ${name}`,
      function* (cloud) {
        yield* fill(cloud)
        assert.include(
          yield* race(cloud, within({ searches, page: 2 }), change),
          "cannot be deleted"
        )
      }
    )

long(test)("[RF11] a delete notices a refuse beyond 300 kB of ids", function* (cloud) {
  yield* fill(cloud)
  const all = idsOf("s".repeat(100), 3000).map((id) => ({ _id: id, org: "a" }))
  assert.equal(yield* run(cloud, staff.addAll(all)), "done")
  const refer = cards.update("b0", { set: { author: all.at(-1)!._id } })
  assert.include(yield* race(cloud, orgs.delete("a"), refer), "cannot be deleted")
  yield* run(cloud, cards.delete("b0"))
  assert.equal(yield* race(cloud, orgs.delete("a"), cards.delete("b1")), "done")
})

onPostgres(test)("[RF11] a delete that is too large to check names the fix", function* (cloud) {
  yield* fill(cloud)
  assert.equal(yield* run(cloud, within({ documents: 4 })), "ServiceFailed")
  assert.include(cloud.takeLog(), "delete the children first")
  assert.equal(yield* storedIds(cloud, "orgs"), "a,b")
  yield* run(cloud, cards.deleteAll({ board: "a" }))
  assert.equal(yield* run(cloud, within({ documents: 4 })), "done")
})

test("[RF11] many deletes of one mutation share a widened search", function* (cloud) {
  yield* fill(cloud)
  const ids = idsOf("o", 20)
  yield* run(cloud, orgs.addAll(ids.map((id) => ({ _id: id }))))
  yield* run(cloud, staff.addAll(ids.map((org) => ({ org }))))
  const removeAll = later(Effect.forEach(ids, (id) => orgs.delete(id)))
  assert.equal(yield* run(cloud, within({ searches: 0, documents: 100 }, removeAll)), "done")
})
