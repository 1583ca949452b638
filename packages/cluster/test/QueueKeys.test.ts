/** Jobs that run one after the other under a key. */
import { Database } from "@distri/core"
import { assert } from "@effect/vitest"
import { Array, Effect, Layer, Random } from "effect"
import { PersistedQueue } from "effect/persistence"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres } from "../../harness/tags.ts"
import { Jobs } from "../src/storage/collections.ts"
import { hashOf } from "../src/storage/envelopes.ts"
import { firstInLine } from "../src/jobs/keys.ts"
import { eventually } from "./cloud.ts"
import { Mails, makeDiary, steer, untilJobs } from "./jobs.ts"
import { makeCloud } from "./runners.ts"

/** Each text is also the id of its job. */
const offerInLine = (...ids: ReadonlyArray<string>) =>
  Effect.forEach(ids, (id) => Mails.offer(id, { id, key: "line" }))

const textsOf = (key: string) => Array.makeBy(8, (at) => `${key}${at}`)

long(simulated)("[WF23] the jobs of a key keep their order across nodes and retries", () =>
  Effect.gen(function* () {
    const { deploy, runners } = yield* makeCloud({ nodes: 3 })
    const { note, until } = makeDiary()
    const handler = function* (text: string, { attempts }: { attempts: number }) {
      if (attempts === 1 && text.endsWith("3")) yield* Effect.fail("not yet")
      yield* note(`${text} starts`)
      yield* Effect.sleep(yield* Random.nextIntBetween(1, 200))
      yield* note(`${text} ends`)
    }
    yield* deploy(Mails.consume(handler, { concurrency: 3 }))
    const keys = ["a", "b", "c"]
    const offerAll = (key: string) =>
      Effect.forEach(textsOf(key), (text, at) => runners[at % 3]!.run(Mails.offer(text, { key })))
    yield* Effect.forEach(keys, offerAll, { concurrency: "unbounded" })
    const lines = yield* until(48)
    for (const key of keys)
      assert.deepEqual(
        lines.filter((line) => line.startsWith(key)),
        textsOf(key).flatMap((text) => [`${text} starts`, `${text} ends`])
      )
  })
)

simulated("[WF23] a delayed job holds its key, and no other", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const { note, until } = makeDiary()
    yield* deploy(Mails.consume(note))
    yield* run(Mails.offer("first", { key: "a", delay: "2 seconds" }))
    yield* run(Mails.offer("second", { key: "a" }))
    yield* run(Mails.offer("other", { key: "b" }))
    yield* run(Mails.offer("third", { key: "a", delay: "3 seconds" }))
    assert.deepEqual(yield* until(3), ["other", "first", "second"])
    assert.equal((yield* until(4))[3], "third")
  })
)

long(simulated)("[WF23] [WF24] a cut-off worker stops before its job starts elsewhere", () =>
  Effect.gen(function* () {
    const { runners } = yield* makeCloud({ nodes: 2 })
    const [cutOff, other] = [runners[0]!, runners[1]!]
    const { lines, note, until } = makeDiary()
    const hang = (text: string) =>
      Effect.ensuring(Effect.andThen(note(`${text} hangs`), Effect.never), note("stopped"))
    yield* cutOff.deploy(Mails.consume(hang))
    yield* Effect.andThen(cutOff.run(offerInLine("a", "b")), until(1))
    yield* other.deploy(Mails.consume(note, { concurrency: 2 }))
    yield* Effect.sleep("4 seconds")
    assert.deepEqual(lines, ["a hangs"])
    yield* cutOff.crash
    assert.deepEqual(yield* until(4), ["a hangs", "stopped", "a", "b"])
  })
)

onPostgres(simulated)(
  "[WF24] [WF27] a cancelled job stops and frees its key, and its retry waits",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const { lines, note, until } = makeDiary()
      const hang = (text: string) =>
        Effect.ensuring(Effect.andThen(note(text), Effect.never), note(`${text} stopped`))
      yield* deploy(Mails.consume(hang, { concurrency: 3 }))
      yield* run(Effect.all([offerInLine("a", "b"), until(1), steer("cancel", "a"), until(3)]))
      yield* run(Effect.andThen(steer("retry", "a"), Effect.sleep("1 second")))
      assert.deepEqual(lines, ["a", "a stopped", "b"])
      yield* run(steer("cancel", "b"))
      assert.deepEqual((yield* until(5)).slice(3), ["b stopped", "a"])
    })
)

onPostgres(simulated)(
  "[WF27] a job that is given up holds its key until it succeeds or is deleted",
  () =>
    Effect.gen(function* () {
      const { deploy, logs, run } = yield* makeCloud()
      const { lines, note, until } = makeDiary()
      const broken = new Set(["a", "c"])
      yield* deploy(
        Mails.consume((text) => (broken.has(text) ? Effect.fail("broken") : note(text)))
      )
      yield* run(Effect.all([offerInLine("a", "b"), untilJobs("failed", 1), offerInLine("c", "d")]))
      yield* eventually(Effect.void, () =>
        logs.join().includes("later jobs with its key wait for it")
      )
      yield* Effect.sleep("1 second")
      assert.deepEqual(lines, [])
      yield* run(untilJobs("pending", 3))
      broken.delete("a")
      yield* run(Effect.all([steer("retry", "a"), until(2), untilJobs("failed", 1)]))
      assert.deepEqual(lines, ["a", "b"])
      yield* run(steer("delete", "c"))
      assert.deepEqual(yield* until(3), ["a", "b", "d"])
    })
)

onPostgres(simulated)("[WF23] a runner that starts finds a key whose jobs no one has begun", () =>
  Effect.gen(function* () {
    const { crash, deploy, run } = yield* makeCloud()
    const { note, until } = makeDiary()
    yield* deploy(Layer.empty)
    yield* Effect.andThen(run(offerInLine("a")), crash)
    yield* deploy(Mails.consume(note))
    assert.deepEqual(yield* until(1), ["a"])
  })
)

onPostgres(simulated)(
  "[WF28] a claim meets only the head of a line, and an index has the next job",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      yield* deploy(Layer.empty)
      yield* run(offerInLine(..."abcdef"))
      const { documents } = yield* run(Effect.service(Database))
      const { collection } = Jobs
      const due = documents.explain({ collection, filter: { state: "pending" } })
      assert.equal((yield* eventually(due, ({ matched }) => matched > 0)).scanned, 1)
      const next = yield* documents.explain(firstInLine(hashOf(Mails.queue, "line")))
      assert.deepInclude(next, { index: "line", sorted: true, matched: 6 })
    })
)

simulated("[WF29] a line gets its next head when any write ends the previous one", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Layer.empty)
    yield* run(offerInLine("a", "b", "c"))
    const { documents } = yield* run(Effect.service(Database))
    /** It takes what is pending, and completes it without a look at `key`. */
    const takeAll = documents.execute({
      _tag: "UpdateDocuments",
      collection: Jobs.collection,
      filter: { state: "pending" },
      limit: 10,
      set: { state: "completed" },
      returning: "after"
    })
    for (const id of ["a", "b", "c"]) {
      const { found } = yield* eventually(takeAll, ({ matched }) => matched > 0)
      const ids = found!.map(({ document }) => JSON.parse(document["item"] as string).id)
      assert.deepEqual(ids, [id])
    }
  })
)

simulated("[WF27] layerCleanup leaves a job that holds up its key", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const cleanup = PersistedQueue.layerCleanup({ failedTimeToLive: "1 second", interval: 500 })
    yield* deploy(
      Layer.merge(
        Mails.consume(() => Effect.fail("no route")),
        cleanup
      )
    )
    yield* run(Effect.all([Mails.offer("a", { id: "holds", key: "k" }), Mails.offer("b")]))
    yield* run(untilJobs("failed", 2))
    const [left] = yield* run(untilJobs("failed", 1))
    yield* Effect.sleep("5 seconds")
    assert.deepEqual(yield* run(untilJobs("failed", 1)), [left!])
    assert.equal(left!.id, "holds")
  })
)
