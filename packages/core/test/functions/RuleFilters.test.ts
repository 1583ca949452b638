/** The filter of a rule is checked against the schema of its collection. */
import { assert, it } from "@effect/vitest"
import { DateTime, Schema } from "effect"
import { restrictionOf } from "@distri/functions/access/restriction"
import { Collection } from "../../src/index.ts"

const {
  Array,
  Date: Time,
  Int,
  Json,
  Literals,
  NullOr,
  optionalKey,
  Record,
  String,
  Struct
} = Schema
const document = Struct({
  _id: String,
  team: NullOr(String),
  level: Int,
  role: Literals(["admin", "member"]),
  at: optionalKey(Time),
  count: Schema.FiniteFromString,
  tags: Array(String),
  owner: Struct({ name: String }),
  blocked: Array(Struct({ userId: String })),
  seats: Record(String, Int),
  extra: Json
})
const check = restrictionOf(Collection.make("notes", { document }), "it")

it("[AC9] refuses a null, another type and an undeclared field, at any depth", () => {
  for (const [filter, words] of [
    [{ team: { $in: ["red", null] } }, 'null for "team"'],
    [{ _id: null }, 'null for "_id"'],
    [{ $and: [{ $or: [{ "owner.name": null }] }] }, 'null for "owner.name"'],
    [{ blocked: { $elemMatch: { userId: null } } }, 'null for "userId"'],
    [{ level: { $ne: "3" } }, 'a text for "level"'],
    [{ level: { $not: { $in: [1, "3"] } } }, 'a text for "level"'],
    [{ $nor: [{ role: 1 }] }, 'a number for "role"'],
    [{ at: { $gt: 0 } }, 'a number for "at"'],
    [{ count: { $ne: 3 } }, 'a number for "count"'],
    [{ tags: { $nin: [true] } }, 'a boolean for "tags"'],
    [{ "seats.ada": { $ne: "1" } }, 'a text for "seats.ada"'],
    [{ team: { $ne: { id: "red" } } }, 'an object or a list for "team"'],
    [{ "owner.nmae": { $ne: "eve" } }, 'a filter on "owner.nmae"'],
    [{ "blocked.user": { $ne: "eve" } }, 'a filter on "blocked.user"'],
    [{ "level.value": { $ne: 1 } }, 'a filter on "level.value"'],
    [{ blocked: { $not: { $elemMatch: { user: "eve" } } } }, 'a filter on "user"']
  ] as const)
    assert.throws(() => check(filter), `it returned ${words}`)
})

it("[AC9] takes each filter that fits", () => {
  for (const filter of [
    { team: { $eq: null } },
    { team: { $ne: null, $nin: [null, "red"] } },
    { team: { $startsWith: "r" }, level: { $gte: 1.5 }, role: "of a later release" },
    { at: { $lt: DateTime.toDate(DateTime.makeUnsafe(0)) }, count: "3" },
    { tags: "a", "tags.0": "a" },
    { tags: { $all: ["a"], $size: 1 }, at: { $exists: false } },
    { tags: { $elemMatch: { $in: ["a"] } } },
    { tags: ["a"], owner: { name: "ada" } },
    { "blocked.userId": { $ne: "eve" }, "blocked.0.userId": "ada" },
    { blocked: { $elemMatch: { $or: [{ userId: "ada" }] } } },
    { "seats.ada": 1, "extra.any.path": true, extra: 1 },
    { $search: { text: "ada", fields: ["owner.name"] } }
  ])
    assert.doesNotThrow(() => check(filter), undefined, undefined, JSON.stringify(filter))
})

it("[AC9] a filter may also name what an earlier schema has stored", () => {
  const Notes = Collection.make("notes", {
    document: Struct({ _id: String, org: String }),
    upgrades: [
      Collection.upgrade(Struct({ _id: String, tenant: Int }), ({ tenant }) => ({
        org: `${tenant}`
      }))
    ]
  })
  assert.doesNotThrow(() => restrictionOf(Notes, "it")({ $or: [{ org: "1" }, { tenant: 1 }] }))
})
