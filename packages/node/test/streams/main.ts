/**
 * Streams on real processes: `pnpm check streams [ITEMS]`, by default a million. Linux only.
 *
 * Times how soon each side learns what the other does. Then reads one long stream from a cloud of three, kills
 * the node that serves it, and drains the next. Prints the memory of both ends. Exit status 1: an item was
 * lost or came twice, or a side learned something later than after a second.
 */
import { type Address, type CallError, Client, type Service } from "@distri/core"
import { Console, Effect, Stream } from "effect"
import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { DistriNode } from "../../src/index.ts"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"
import * as FreePorts from "../../../harness/FreePorts.ts"
import { Items, Seen, Swallow } from "./services.ts"

const to = Number(process.argv[2] ?? 1_000_000)
if (!(to >= 1_000_000 && to % 10 === 0)) {
  process.stdout.write(
    "pnpm check streams [ITEMS]: streams so many items, a round number from a million, while nodes end\n"
  )
  process.exit(process.argv[2] === "--help" ? 0 : 1)
}

const memoryOf = (pid: number) =>
  `${Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) >> 10} MiB`

const learned = (what: string, ms: number) =>
  Effect.map(Console.log(`${what} after ${ms} ms`), () => assert.ok(ms >= 0 && ms < 1000))

const ends = Effect.fnUntraced(function* (node: Address.Address) {
  const { call, stream, upload } = yield* Client
  const seen = Effect.delay(call(Seen, undefined, { node }), "1500 millis")
  yield* seen
  const leftMs = yield* Effect.gen(function* () {
    const startMs = Date.now()
    yield* yield* Stream.toPull(stream(Items, { from: 1, to }, { node }))
    const { made, madeMs } = yield* seen
    yield* learned(
      `a reader that stands still: the handler paused, ${made} items ahead,`,
      madeMs - startMs
    )
    return Date.now()
  }).pipe(Effect.scoped)
  yield* learned("a reader that leaves: the handler ended", (yield* seen).endedMs - leftMs)
  yield* Stream.runDrain(stream(Items, { from: 1, to: 100_000, fails: true }, { node })).pipe(
    Effect.andThen(Effect.die("the stream ended without its error")),
    Effect.catchTag("Failed", ({ atMs }) =>
      learned("a handler that fails: the reader had the error", Date.now() - atMs)
    )
  )
  const failing = Stream.concat(Stream.range(1, 100_000), Stream.failSync(Date.now))
  const failedMs = Number(yield* Effect.flip(upload(Swallow, failing, { node })))
  yield* learned("an input that fails: the handler ended", (yield* seen).endedMs - failedMs)
})

const long = Effect.gen(function* () {
  const { stream } = yield* Client
  const reasons: Array<string> = []
  const itemsFrom = (from: number): Stream.Stream<Service.Item<typeof Items>, CallError> =>
    stream(Items, { from, to }).pipe(
      Stream.catchTag("Failed", Stream.die),
      Stream.catchTag("StreamBroken", ({ message, reason, received }) => {
        reasons.push(reason)
        return Stream.onStart(itemsFrom(from + received), Console.log(message))
      })
    )
  let last = 0
  yield* Stream.runForEach(itemsFrom(1), ({ at, pid }) => {
    assert.equal(at, ++last)
    if (at % (to / 10) !== 0) return Effect.void
    const line = `item ${at}: client ${memoryOf(process.pid)}, node ${pid} ${memoryOf(pid)}`
    const signal = { 3: "SIGKILL", 6: "SIGTERM" }[at / (to / 10)]
    if (signal === undefined) return Console.log(line)
    process.kill(pid, signal)
    // Otherwise the stream would finish within the one second that a drain allows it.
    return Effect.andThen(Console.log(`${line}, ${signal}`), Effect.sleep("1500 millis"))
  })
  assert.deepEqual([last, reasons], [to, ["Lost", "Draining"]])
  yield* Console.log(`All was right: ${to} items, each once and in order.`)
})

Effect.gen(function* () {
  const seeds = yield* FreePorts.find(3)
  const file = `${import.meta.dirname}/node.ts`
  const nodes = yield* Effect.forEach(seeds, (own) =>
    ProgramProcess.start({ file, args: [own, ...seeds] })
  )
  yield* Effect.forEach(nodes, ({ ready }) => ready)
  yield* Effect.provide(Effect.andThen(ends(seeds[0]!), long), Client.layer({ seeds }))
}).pipe(Effect.scoped, Effect.provide(DistriNode.layer), DistriNode.runMain)
