// @module-tag long
import { Database, db, Topic } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Latch, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { checkpoint, Queue, transact } from "../src/index.ts"
import { Jobs } from "../src/storage/collections.ts"
import { followJobs } from "../src/jobs/changes.ts"
import { onPostgres } from "../../harness/tags.ts"
import { failureOf } from "./runners.ts"
import { Customers, Mails, start, until } from "./withMutations.ts"
import { eventually } from "./cloud.ts"

const startSending = Effect.suspend(() => {
  const sent: Array<string> = []
  return Effect.map(
    start((value) => Effect.sync(() => sent.push(value))),
    (cloud) => ({ ...cloud, sent })
  )
})

onPostgres(simulated)(
  "[WF82] a job is withdrawn exactly if the mutation commits, and its line goes on",
  () =>
    Effect.gen(function* () {
      const { mutate, sent } = yield* startSending
      yield* mutate(Mails.offer("first", { id: "1", key: "k", delay: "1 hour" }))
      yield* mutate(Mails.offer("second", { id: "2", key: "k" }))
      yield* Effect.flip(mutate(Effect.andThen(Mails.withdraw("2"), Effect.fail("no"))))
      assert.deepEqual(yield* mutate(Effect.forEach(["1", "1", "3"], Mails.withdraw)), [
        true,
        false,
        false
      ])
      yield* until(() => sent.length > 0)
      yield* mutate(Mails.offer("again", { id: "1" }))
      yield* until(() => sent.length > 1)
      assert.deepEqual(sent, ["second", "again"])
    })
)

onPostgres(simulated)(
  "[WF82] an attempt that has begun commits no further block, and is the last",
  () =>
    Effect.gen(function* () {
      const [attempts, go] = [[] as Array<string>, Latch.makeUnsafe()]
      const { mutate } = yield* start(
        Effect.fnUntraced(function* (value) {
          attempts.push(value)
          yield* go.await
          yield* transact(function* () {
            if (value === "itself") yield* Mails.withdraw(value)
            yield* db(Customers).add({ _id: value, email: "" })
          })
          if (value !== "last") yield* Effect.fail("again, please")
        })
      )
      yield* mutate(Mails.offer("running", { id: "running" }))
      yield* until(() => attempts.length > 0)
      assert.isTrue(yield* mutate(Mails.withdraw("running")))
      yield* go.open
      yield* mutate(Mails.offer("itself", { id: "itself" }))
      yield* mutate(Mails.offer("last", { delay: "2 seconds" }))
      yield* until(() => attempts.includes("last"))
      assert.deepEqual(attempts, ["running", "itself", "last"])
      assert.deepEqual(yield* mutate(db(Customers).distinct("_id", { _id: { $ne: "last" } })), [
        "itself"
      ])
    })
)

onPostgres(simulated)("[WF83] an offer with a used id replaces, keeps, or fails", () =>
  Effect.gen(function* () {
    const { log, mutate, onNode, sent } = yield* startSending
    yield* mutate(Mails.offer("at ten", { id: "r", delay: "1 hour" }))
    yield* mutate(Mails.offer("at nine", { id: "r", ifExists: "keep" }))
    yield* mutate(Mails.offer("now", { id: "r", ifExists: "replace" }))
    yield* until(() => sent.length > 0)
    const completed = Database.use(({ documents }) =>
      documents.count(Jobs.collection, { state: "completed" })
    )
    yield* eventually(onNode(completed), (count) => count === 1)
    yield* Effect.flip(mutate(Mails.offer("now", { id: "r" })))
    assert.match(log(), /the job "r" of the queue mails has completed, so .* ifExists: "replace"/)
    // Code outside a transaction may run twice.
    yield* onNode(Mails.offer("now", { id: "r" }))
    assert.include(yield* failureOf(onNode(Mails.offer("new", { id: "r" }))), "another value")
    yield* mutate(Mails.offer("once more", { id: "r", ifExists: "replace" }))
    yield* until(() => sent.length > 1)
    assert.deepEqual(sent, ["now", "once more"])
    assert.throws(() => Mails.offer("", { ifExists: "keep" }), "needs the option id")
    const outside = onNode(Mails.offer("", { id: "r", ifExists: "replace" }))
    assert.include(yield* failureOf(outside), "only a mutation can replace a job")
  })
)

simulated("[WF83] in a mutation, only a job that has yet to start stands for an offer", () =>
  Effect.gen(function* () {
    const started: Array<string> = []
    const { log, mutate } = yield* start((text) =>
      Effect.andThen(
        Effect.sync(() => started.push(text)),
        Effect.never
      )
    )
    const offerTwice = (second: string) =>
      mutate(Effect.forEach(["a", second], (text) => Mails.offer(text, { id: "twice" })))
    yield* Effect.flip(offerTwice("b"))
    assert.match(log(), /"twice" .* exists with another value/)
    yield* Effect.andThen(
      offerTwice("a"),
      until(() => started.length > 0)
    )
    yield* Effect.flip(offerTwice("a"))
    assert.match(log(), /"twice" .* is running/)
  })
)

simulated("[WF83] a consumer's first offer with an id fails without ifExists", () =>
  Effect.gen(function* () {
    class Logins extends Topic.make("logins", Schema.String) {}
    const sent: Array<string> = []
    const consumer = Logins.consume("mail", (id) =>
      Effect.asVoid(Mails.offer(id, id === "ann" ? { id, ifExists: "keep" } : { id }))
    )
    const { log, mutate } = yield* start((id) => Effect.sync(() => sent.push(id)), consumer)
    for (const user of ["ann", "ann", "bob"])
      yield* Effect.andThen(mutate(Logins.publish(user)), Effect.sleep("1 second"))
    assert.deepEqual(sent, ["ann"])
    assert.match(log(), /the consumer logins\/mail offers a job .* ifExists: "keep"/)
  })
)

simulated("[WF82] a last attempt that was withdrawn is not reported as given up", () =>
  Effect.gen(function* () {
    class Once extends Queue.make("once", Schema.String, { maxAttempts: 1 }) {}
    const [begun, go] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    const worker = Once.consume(() => Effect.all([begun.open, go.await, Effect.fail("late")]))
    const { log, mutate } = yield* start(() => Effect.void, worker)
    yield* mutate(Once.offer("", { id: "1" }))
    yield* begun.await
    yield* mutate(Once.withdraw("1"))
    yield* Effect.andThen(go.open, Effect.sleep("300 millis"))
    assert.notInclude(log(), "failed permanently")
  })
)

onPostgres(simulated)(
  "[WF89] a withdrawal interrupts an interruptible handler, and logs no failure",
  () =>
    Effect.gen(function* () {
      class Answers extends Queue.make("answers", Schema.String) {}
      const events: Array<string> = []
      const note = (event: string) => Effect.sync(() => events.push(event))
      const hang = () =>
        Effect.ensuring(Effect.andThen(note("hangs"), Effect.never), note("interrupted"))
      const save = Effect.forever(Effect.delay(checkpoint(Effect.void), 100))
      const { log, mutate } = yield* start(
        () => Effect.ensuring(Effect.andThen(note("saves"), save), note("refused")),
        Answers.consume(hang, { interruptible: true })
      )
      yield* mutate(Effect.all([Answers.offer("", { id: "1" }), Mails.offer("", { id: "1" })]))
      yield* until(() => events.length === 2)
      yield* mutate(Answers.withdraw("1"))
      yield* mutate(Mails.offer("", { id: "1", ifExists: "replace", delay: "1 hour" }))
      yield* until(() => events.length === 4)
      yield* Effect.sleep("100 millis")
      assert.sameMembers(events, ["hangs", "saves", "interrupted", "refused"])
      assert.notInclude(log(), "failed")
    })
)

onPostgres(simulated)(
  "[WF89] [WF90] a job replaces itself, and each offer keeps a key of its own",
  () =>
    Effect.gen(function* () {
      class Polls extends Queue.make("polls", Schema.Int) {}
      const keys: Array<string> = []
      const worker = Polls.consume(function* (round, { attempts, id, idempotencyKey }) {
        keys.push(idempotencyKey)
        if (round === 1 && attempts === 1) yield* Effect.fail("again")
        if (round === 1)
          yield* transact(function* () {
            yield* Polls.withdraw(id)
            yield* Polls.offer(2, { id })
          })
        if (round === 2) {
          yield* checkpoint(Polls.withdraw(id))
          yield* Polls.offer(3, { id })
        }
        if (round === 3) {
          yield* checkpoint(Polls.offer(4, { id, ifExists: "replace" }))
          yield* checkpoint(Effect.void)
        }
      })
      const { log, mutate } = yield* start(() => Effect.void, worker)
      yield* mutate(Polls.offer(1, { id: "feed" }))
      yield* until(() => keys.length === 5)
      assert.deepEqual(
        keys.map((key) => keys.indexOf(key)),
        [0, 0, 2, 3, 4]
      )
      assert.include(log(), "offer its successor in its last transaction")
    })
)

simulated("[PG98] a job that replaces itself is only deleted and added", () =>
  Effect.gen(function* () {
    const next = Mails.offer("next", { id: "1", ifExists: "replace", delay: "1 hour" })
    const { mutate, onNode } = yield* start(() => transact(() => Effect.asVoid(next)))
    const kinds: Array<string> = []
    yield* onNode(followJobs({ onChange: ({ kind }) => kinds.push(kind), onMissed: () => {} }))
    yield* mutate(Mails.offer("first", { id: "1" }))
    yield* until(() => kinds.lastIndexOf("added") > 0)
    assert.deepEqual(kinds, ["added", "updated", "deleted", "added"])
  })
)
