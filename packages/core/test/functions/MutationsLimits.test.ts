/** The limits of a mutation, bad input, and what would escape its transaction. */
import { assert, describe } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Collection, Database, db, DbWrite } from "../../src/index.ts"
import { Deadline, Echo } from "../../../harness/cloud.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { bodyOf, type Cloud, Denied, Items, items, Look, Run, tagOf, test } from "./mutations.ts"

type Step = Effect.Effect<unknown, unknown, unknown>

const tea = { _id: "tea", count: 0 }
const times = (count: number, step: Step) => Effect.replicateEffect(step, count, { discard: true })
const swallow = Effect.catchCause(() => Effect.void)

/** Asserts that a mutation with a write and then `step` ends with a defect, whose cause is in the log. */
const isDefect = Effect.fnUntraced(function* (cloud: Cloud, step: () => Step, cause: string) {
  const outcome = yield* cloud.run(function* () {
    yield* items.add({ _id: "witness", count: 0 })
    return yield* step()
  })
  assert.equal(outcome, "ServiceFailed", cause)
  assert.include(cloud.takeLog(), cause)
  assert.isUndefined(yield* cloud.countOf("witness"))
})

describe("limits", () => {
  onPostgres(test)("[FN2] 1,000 searches and 65,536 characters, and no more", function* (cloud) {
    const add = items.add({ count: 0 })
    const longest = yield* cloud.run(function* () {
      yield* Effect.andThen(times(99, add), times(1000, items.count({ code: "a" })))
      return "x".repeat(65_534)
    })
    assert.deepEqual([String(longest).length, yield* cloud.stored.count()], [65_534, 99])
    const search = items.count({ code: "a" })
    yield* isDefect(cloud, () => swallow(times(1001, search)), "at most 1000 reads and writes by")
    yield* isDefect(cloud, () => Effect.succeed("x".repeat(65_535)), "return ids")
    const large = items.add({ count: 0, text: "x".repeat(400_000) })
    yield* isDefect(cloud, () => times(3, large), "TooLarge")
  })

  test("[FN2] bad input is a defect that names its cause", function* (cloud) {
    yield* cloud.stored.add(tea)
    const named = db(
      Collection.make("items", {
        document: Schema.Struct({ _id: Schema.String, name: Schema.String })
      })
    )
    const plusOne = { inc: { count: 1 } }
    const returning = {
      _tag: "DeleteDocument",
      collection: "items",
      id: "tea",
      returning: "before"
    } as const
    const cases: ReadonlyArray<readonly [() => Step, string]> = [
      [() => items.add({ count: 0.5 }), "InvalidDocument"],
      [() => swallow(items.update("tea", { inc: { count: -1 } })), "InvalidDocument"],
      [() => named.get("tea"), "DocumentDecodeError"],
      [() => swallow(items.find({ filter: { count: { $near: 1 } } as never })), "$near"],
      [() => items.deleteAll({ count: undefined } as never), "count"],
      [
        () => items.update("tea", plusOne, { returning: "after" } as never),
        'no option "returning"; it has if, upsert'
      ],
      [() => items.update("tea", { ...plusOne, sett: {} } as never), '"sett"; did you mean "set"?'],
      [() => items.deleteOne({}, { limit: 2 } as never), 'no option "limit"; it has sort, due'],
      [() => DbWrite.use((write) => write(Items, returning)), "has no returning"],
      [() => items.delete("absent"), "has to catch or declare"],
      [() => Effect.succeed(new Map()), "a value that its schema does not allow"]
    ]
    for (const [step, cause] of cases) yield* isDefect(cloud, step, cause)
  })

  test("a fiber that outlives its mutation cannot use db", function* ({ run, stored }) {
    let late: Fiber.Fiber<unknown, unknown> | undefined
    yield* run(function* () {
      late = yield* Effect.forkDetach(Effect.delay(items.add(tea), 100))
    })
    assert.include(yield* defectOf(Fiber.join(late!)), "after the run of Run had ended")
    assert.equal(yield* stored.count(), 0)
  })

  onPostgres(test)(
    "a full database accepts the mutations that do not make it larger",
    function* (cloud) {
      const text = "x".repeat(6000)
      yield* cloud.run(function* () {
        yield* items.addAll([tea, { _id: "a", count: 0, text }, { _id: "b", count: 0, text }])
      })
      yield* isDefect(cloud, () => Effect.void, "the database is full")
      const denied = yield* cloud.run(function* () {
        return yield* new Denied()
      })
      const freed = yield* cloud.run(function* () {
        yield* items.update("tea", { inc: { count: 1 } })
        return (yield* items.deleteAll({ text })).matched
      })
      assert.deepEqual([denied, freed], ["Denied", 2])
    },
    { databaseLimits: { maxBytes: 10_000 } }
  )

  onPostgres(test)(
    "only a mutation that commits a write creates a collection",
    function* ({ client, run }) {
      const Notes = Collection.make("notes", {
        document: Schema.Struct({ _id: Schema.String, slug: Schema.String }),
        indexes: [{ name: "slug", keys: ["slug"], unique: true }]
      })
      const add = db(Notes).add({ slug: "a" })
      const outcomes = []
      for (const step of [
        db(Notes).count(),
        Effect.andThen(add, new Denied()),
        Effect.asVoid(add),
        add
      ])
        outcomes.push([
          yield* run(function* () {
            return yield* step as Step
          }),
          yield* tagOf(client.collection(Notes).count())
        ])
      assert.deepEqual(outcomes, [
        [0, "CollectionNotFound"],
        ["Denied", "CollectionNotFound"],
        [null, 1],
        ["DuplicateKey", 1]
      ])
    }
  )
})

const defectOf = (step: Step) =>
  Effect.matchCause(step, { onSuccess: () => "allowed", onFailure: Cause.pretty })

const waysOf = ({ client, payloadOf, stored }: Cloud, database: Database["Service"]) => {
  const nothing = payloadOf(function* () {})
  const item = { count: 0 }
  const json = new TextEncoder().encode("{}")
  return {
    write: stored.add(item),
    localWrite: Collection.over(database.documents, Items).add(item),
    writeByName: client.sendDataWithParams(json, "AddDocument", ["items"]),
    writingTransaction: client.transaction((tx) => tx.collection(Items).add(item)),
    readingTransaction: database.transaction((tx) => tx.count("items")),
    read: stored.get("tea"),
    localRead: database.documents.count("items"),
    watch: Stream.runHead(stored.watch()),
    live: Stream.runHead(client.live!(Look, nothing)),
    mutation: client.call(Run, nothing),
    service: client.call(Deadline, undefined),
    query: client.call(Look, nothing),
    pure: client.call(Echo, json)
  } satisfies Record<string, Step>
}

describe("what would escape", () => {
  /** The names of the ways that are allowed where `inside` runs them. */
  const allowedIn = Effect.fnUntraced(function* (
    cloud: Cloud,
    kind: string,
    inside: (step: Step) => Step
  ) {
    let database: Database["Service"] | undefined
    yield* cloud.run(function* () {
      database = yield* Database
    })
    const allowed = []
    for (const [name, way] of Object.entries(waysOf(cloud, database!))) {
      const outcome = String(yield* inside(defectOf(way)))
      if (outcome === "allowed") allowed.push(name)
      else assert.include(outcome, `is refused inside a ${kind}`, name)
    }
    assert.equal(yield* cloud.stored.count(), 0)
    return allowed
  })

  test("[FN13] a mutation may only call services without effects", function* (cloud) {
    const allowed = yield* allowedIn(cloud, "mutation", (step) => cloud.run(bodyOf(step)))
    assert.deepEqual(allowed, ["query", "pure"])
  })

  test("[FN13] a query may only call pure services", function* (cloud) {
    const inQuery = (step: Step) => cloud.client.call(Look, cloud.payloadOf(bodyOf(step)))
    assert.deepEqual(yield* allowedIn(cloud, "query", inQuery), ["pure"])
  })

  test("[FN13] a transaction may read and call, but not write", function* (cloud) {
    const allowed = yield* allowedIn(cloud, "transaction", (step) =>
      cloud.client.transaction(bodyOf(step))
    )
    assert.deepEqual(allowed, [
      "readingTransaction",
      "read",
      "localRead",
      "watch",
      "live",
      "mutation",
      "service",
      "query",
      "pure"
    ])
    const late = yield* cloud.client.transaction(() =>
      Effect.forkDetach(Effect.delay(cloud.stored.add(tea), 100))
    )
    assert.equal(yield* defectOf(Fiber.join(late)), "allowed")
  })
})
