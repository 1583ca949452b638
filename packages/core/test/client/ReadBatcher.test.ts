import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as TestClock from "effect/testing/TestClock"
import { CollectionNotFound } from "@distri/store/command/Refusal"
import type { ReadOptions } from "@distri/database/protocol/Documents"
import { NotReady } from "@distri/rpc/request/RpcError"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import type { Call } from "../../src/client/protocol/ClientMembers.ts"
import * as ReadBatcher from "../../src/client/database/readBatcher.ts"

/** A request for many documents has `ids`, one for a single document `id`. */
interface Payload {
  readonly collection: string
  readonly id?: string
  readonly ids?: ReadonlyArray<string>
}

/**
 * A batcher that records its requests. Each document contains its id. `many` answers batches; a single read
 * is answered after `pause`.
 */
const reading = (
  many: (ids: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<unknown>, unknown> = (ids) =>
    Effect.succeed(ids.map(stored)),
  pause: Effect.Effect<void> = Effect.void
) => {
  const sent: Array<string> = []
  let nowMs = 0
  const call = ((_service: unknown, { id, ids, ...rest }: Payload, { timeout }: never) =>
    Effect.flatMap(CurrentRequest, ({ deadlineMs }): Effect.Effect<unknown, unknown> => {
      const time = Math.min(timeout, deadlineMs)
      sent.push([...Object.values(rest), ids?.join("+") ?? id, time].join(" "))
      if (ids !== undefined) return many(ids)
      return Effect.as(pause, { found: stored(id!) ?? undefined })
    })) as unknown as Call
  const get = ReadBatcher.make(call, () => nowMs)
  const read = (id: string, options?: ReadOptions, collection = "a") =>
    Effect.map(get(collection, id, options), (found) =>
      Option.match(found, { onNone: () => "none", onSome: ({ document }) => document["_id"] })
    )
  return { pass: (ms: number) => (nowMs += ms), read, sent }
}

const stored = (id: string) => (id === "gone" ? null : { document: { _id: id }, rev: 1 })
const together = { concurrency: "unbounded" } as const

it.effect("batches the reads of one tick, and gives each its own result", () =>
  Effect.gen(function* () {
    const { read, sent } = reading()
    const found = yield* Effect.forEach(["1", "gone", "3"], (id) => read(id), together)
    assert.deepStrictEqual(found, ["1", "none", "3"])
    assert.strictEqual(yield* read("4"), "4")
    assert.strictEqual(yield* read("gone"), "none")
    assert.deepStrictEqual(sent, ["a 1+gone+3 10000", "a 4 10000", "a gone 10000"])
  })
)

it.effect("sends a sequential read immediately, and still batches the reads that follow", () =>
  Effect.gen(function* () {
    const answers: Array<() => void> = []
    const pause = Effect.callback<void>((resume) => {
      answers.push(() => resume(Effect.void))
    })
    const { read, sent } = reading(undefined, pause)
    const rest = Effect.forEach(["3", "4"], (id) => read(id), together)
    yield* Effect.forkChild(Effect.andThen(Effect.andThen(read("1"), read("2")), rest))
    yield* Effect.repeat(Effect.yieldNow, { until: () => sent.length > 0 })
    answers.pop()!()
    assert.deepStrictEqual(sent, ["a 1 10000", "a 2 10000"])
    answers.pop()!()
    assert.deepStrictEqual(sent.slice(2), ["a 3+4 10000"])
  })
)

it.effect("handles a long sequence of reads that complete synchronously", () =>
  Effect.gen(function* () {
    const { read, sent } = reading()
    yield* Effect.repeat(read("1"), { times: 9999 })
    assert.strictEqual(sent.length, 10_000)
  })
)

it.effect("[CL12] does not batch reads with different options or deadlines", () =>
  Effect.gen(function* () {
    const { read, sent } = reading()
    const request = { idempotencyKey: undefined, seen: 0, log: "", deadlineMs: 500 }
    const inRequest = Effect.provideService(CurrentRequest, request)
    yield* Effect.all(
      [
        read("1"),
        read("2", {}, "b"),
        read("3"),
        inRequest(read("8")),
        inRequest(read("9")),
        read("4", {}, "b"),
        read("5", { consistency: "session" }),
        read("6", { consistency: "bounded", maxLag: "1 second" }),
        read("7", { timeout: 50 })
      ],
      together
    )
    assert.deepStrictEqual(sent, [
      "a 1+3 10000",
      "b 2+4 10000",
      "a 8+9 500",
      "a session 5 10000",
      "a bounded 1000 6 10000",
      "a 7 50"
    ])
  })
)

it.effect("requests the documents that did not fit into a reply again", () =>
  Effect.gen(function* () {
    const { read, sent } = reading((ids) => Effect.succeed(ids.slice(0, 2).map(stored)))
    const ids = ["1", "2", "3", "4", "5"]
    assert.deepStrictEqual(yield* Effect.forEach(ids, (id) => read(id), together), ids)
    assert.deepStrictEqual(sent, ["a 1+2+3+4+5 10000", "a 3+4+5 10000", "a 5 10000"])
    const empty = reading(() => Effect.succeed([]))
    assert.deepStrictEqual(yield* Effect.forEach(ids, (id) => empty.read(id), together), ids)
    assert.strictEqual(empty.sent.length, 6)
  })
)

it.effect("sends reads one by one if the last node that supports batches is gone", () =>
  Effect.gen(function* () {
    const gone = new NotReady({ node: "a", state: "starting" })
    const { pass, read, sent } = reading(() =>
      Effect.suspend(() => {
        pass(4000)
        return Effect.fail(gone)
      })
    )
    const two = Effect.forEach(["1", "2"], (id) => read(id), together)
    assert.deepStrictEqual(yield* two, ["1", "2"])
    assert.deepStrictEqual(sent, ["a 1+2 10000", "a 1 6000", "a 2 6000"])
    yield* two
    assert.strictEqual(sent.length, 6)
  })
)

it.effect("fails each read with the error of its batch", () =>
  Effect.gen(function* () {
    const { read, sent } = reading(() => Effect.fail(new CollectionNotFound({ collection: "a" })))
    const errors = yield* Effect.forEach(["1", "2"], (id) => Effect.flip(read(id)), together)
    assert.deepStrictEqual(
      errors.map(({ _tag }) => _tag),
      ["CollectionNotFound", "CollectionNotFound"]
    )
    assert.strictEqual(sent.length, 1)
  })
)

it.effect("[CL13] cancels a request only when all its reads are cancelled", () =>
  Effect.gen(function* () {
    let ended = 0
    const { read, sent } = reading(() =>
      Effect.onInterrupt(Effect.never, () => Effect.sync(() => void (ended += 1)))
    )
    const begin = (id: string) => Effect.forkChild(read(id), { startImmediately: true })
    const [early, first, second] = yield* Effect.forEach(["0", "1", "2"], begin)
    yield* Fiber.interrupt(early!)
    yield* Effect.repeat(Effect.yieldNow, { until: () => sent.length > 0 })
    // A read that was cancelled within the tick was never sent.
    assert.deepStrictEqual(sent, ["a 1+2 10000"])
    yield* Fiber.interrupt(first!)
    assert.strictEqual(ended, 0)
    yield* Fiber.interrupt(second!)
    yield* TestClock.adjust(0)
    assert.strictEqual(ended, 1)
  })
)
