/** A restore that is repeated ends as one that ran once. */
// @module-tag long
import { Collection, Database, db, Topic } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schedule, Schema } from "effect"
import { ClusterDistri, Queue, transact } from "../../../cluster/src/index.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

const { Int, String: _id, Struct } = Schema

class Teams extends Collection.make("teams", { document: Struct({ _id }) }) {}
class Boards extends Collection.make("boards", {
  document: Struct({ _id, team: _id, cards: Int }),
  references: { team: { to: Teams, onDelete: "cascade" } }
}) {}
class Cards extends Collection.make("cards", {
  document: Struct({ _id, board: _id }),
  references: { board: { to: Boards, onDelete: "cascade" } },
  triggers: [{ name: "count", on: ["add", "delete"] }]
}) {}

const count = Cards.trigger("count", ({ after, before }) =>
  Effect.asVoid(
    db(Boards).updateAll({ _id: (after ?? before)!.board }, { inc: { cards: after ? 1 : -1 } })
  )
)

/** The backup has a team, whose board "b" has the cards "x" and "y". */
const start = Effect.gen(function* () {
  const node = yield* startNode({ collections: [Teams, Boards, Cards] }, count as never)
  const file = `${yield* newFolder}/backup`
  const line = `restore ${file} --collection teams --filter {"_id":"t"} --yes`
  const addCard = (id: string) => node.succeed(`db add cards {"_id":"${id}","board":"b"}`)
  const addBoard = (cards: number) =>
    Effect.andThen(
      node.succeed(`db add teams {"_id":"t"}`),
      node.succeed(`db add boards {"_id":"b","team":"t","cards":${cards}}`)
    )
  yield* Effect.all([addBoard(0), addCard("x"), addCard("y")])
  return {
    ...node,
    addCard,
    backUp: node.succeed(`backup ${file}`),
    /** What a restore leaves if it ends before it has reached the cards. */
    addFirstPart: addBoard(2),
    line,
    restore: node.succeed(line),
    counted: Effect.map(node.json("db get boards b"), ([{ cards }]) => cards)
  }
})

it.live("[BK32] the repeat of an interrupted restore counts nothing twice below a match", () =>
  Effect.gen(function* () {
    const { addCard, addFirstPart, backUp, counted, restore, succeed } = yield* start
    yield* Effect.all([backUp, succeed("db delete teams t"), addFirstPart, restore])
    assert.equal(yield* counted, 2)
    yield* Effect.andThen(succeed("db delete cards x"), restore)
    assert.equal(yield* counted, 2)
    yield* Effect.all([succeed("db delete cards x"), addCard("z"), restore])
    assert.equal(yield* counted, 3, "the board equals the backup's by chance")
  })
)

it.live(
  "[BK40] a count that the application has changed before the repeat must be recomputed",
  () =>
    Effect.gen(function* () {
      const { addCard, addFirstPart, backUp, counted, error, line, restore, succeed } = yield* start
      yield* Effect.all([backUp, succeed("db delete teams t"), addFirstPart, addCard("z")])
      assert.include(yield* error(line), 'nothing was restored: cards of "b"')
      yield* Effect.andThen(succeed(`db update boards b {"cards":1}`), restore)
      assert.equal(yield* counted, 3)
    })
)

class Digests extends Queue.make("digests", Schema.String) {}
class Plans extends Queue.make("plans", Schema.String) {}

const planner = Plans.consume((value) =>
  transact(() => {
    const options = { every: "100 days", owner: { collection: Boards, id: "b" } } as const
    return Effect.asVoid(Effect.orDie(Digests.schedule("b", value, options)))
  })
)

it.live(
  "[BK35] a document below a match gets back its missing schedules, and keeps the others",
  () =>
    Effect.gen(function* () {
      const { addFirstPart, backUp, context, restore, succeed } = yield* start
      const runner = yield* Layer.provideMerge(planner, ClusterDistri.layer()).pipe(
        Layer.provide([Layer.succeedContext(context), DistriNode.layer, Logger.layer([])]),
        Layer.build
      )
      const { documents } = Context.get(context, Database)
      const payloads = documents.read({ collection: "distri--cluster-schedules" }).pipe(
        Effect.map(({ found }) => found.map(({ document }) => document["element"]).join()),
        Effect.orElseSucceed(() => "")
      )
      const until = (wanted: string) =>
        Effect.repeat(payloads, { until: (text) => text === wanted, schedule: Schedule.spaced(20) })
      const plan = (value: string) =>
        Effect.andThen(
          Effect.provideContext(Plans.offer(value), Context.merge(context, runner)),
          until(`["${value}"]`)
        )
      yield* Effect.all([plan("old"), backUp, succeed("db delete teams t"), until("")])
      yield* Effect.andThen(addFirstPart, restore)
      assert.equal(yield* payloads, `["old"]`)
      yield* Effect.andThen(plan("new"), restore)
      assert.equal(yield* payloads, `["new"]`)
    })
)

class Welcomed extends Topic.make("Welcomed", Schema.String) {}
class Mails extends Queue.make("mails", Schema.String) {}
class Members extends Collection.make("members", {
  document: Struct({ _id }),
  triggers: ["mail"]
}) {}

it.live(
  "[BK39] a trigger does not send its job or its event again, unless it has withdrawn that",
  () =>
    Effect.gen(function* () {
      const delayed = { delay: "1 day" } as const
      for (const [onAdd, onDelete] of [
        [(id: string) => Welcomed.publish(id)],
        [(id: string) => Mails.offer(id, delayed)],
        [(id: string) => Mails.offer(id, { ...delayed, id, ifExists: "keep" }), Mails.withdraw]
      ] as const) {
        const mail = Members.trigger(
          "mail",
          ({ after, id }) =>
            Effect.asVoid(
              Effect.orDie<unknown, unknown, any>(
                after ? onAdd(id) : (onDelete?.(id) ?? Effect.void)
              )
            ) as never
        )
        const { context, error, succeed } = yield* startNode(
          { collections: [Members] },
          mail as never
        )
        yield* ClusterDistri.layer().pipe(
          Layer.provide([Layer.succeedContext(context), DistriNode.layer, Logger.layer([])]),
          Layer.build
        )
        const sent = Effect.map(Context.get(context, Database).collections, (all) =>
          all
            .filter(({ name }) => /-(jobs|events-v1)$/.test(name))
            .reduce((sum, it) => sum + it.documents, 0)
        )
        const file = `${yield* newFolder}/backup`
        const line = `restore ${file} --collection members`
        for (const step of [`db add members {"_id":"m"}`, `backup ${file}`, "db delete members m"])
          yield* succeed(step)
        if (!onDelete) assert.include(yield* error(line), "would add a job or an event again")
        yield* succeed(onDelete ? line : `${line} --skip-trigger members.mail`)
        assert.equal(yield* sent, 1)
      }
    })
)

class Holds extends Collection.make("holds", {
  document: Struct({ _id, seat: Int, until: Schema.Date }),
  indexes: [{ name: "seat", keys: ["seat"], unique: true }],
  expires: "until",
  triggers: [{ name: "note", on: ["add"] }]
}) {}

const add = (id: string, seat: number, year: number) =>
  `db add holds {"_id":"${id}","seat":${seat},"until":{"$date":"${year}-01-01T00:00:00Z"}}`

it.live("[BK41] a partial restore leaves out what has expired since the backup", () =>
  Effect.gen(function* () {
    const noted = new Set<string>()
    const note = Holds.trigger("note", ({ id }) => Effect.sync(() => void noted.add(id)))
    const { json, succeed } = yield* startNode({ collections: [Holds] }, note as never)
    // Where the collection has no expiry, a backup can have a time that is already past.
    const origin = yield* startNode()
    const file = `${yield* newFolder}/backup`
    for (const line of [add("a", 1, 2001), add("b", 2, 2001), add("c", 3, 2999), `backup ${file}`])
      yield* origin.succeed(line)
    yield* succeed(add("newer", 1, 2999))
    for (const flags of ["--on-conflict keep", "--on-conflict replace", "--filter {} --yes"]) {
      const line = `restore ${file} --collection holds --rewind holds`
      const { stderr } = yield* succeed(`${line} ${flags}`)
      assert.include(stderr, "holds: 2 expired documents")
      const ids = (yield* json("db find holds")).map((each) => each._id)
      assert.deepEqual(ids, ["c", "newer"], flags)
      yield* succeed("db delete holds c")
    }
    assert.deepEqual([...noted], ["newer", "c"])
    yield* succeed(`restore ${file} --collection holds --as copy`)
    assert.lengthOf(yield* json("db find copy"), 3)
  })
)
