/** `pnpm check large`: a database far larger than the heap of its nodes. See `--help`. */
import { Client, Collection } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Duration, Effect, Fiber, Layer, Schema, Stream } from "effect"
import assert from "node:assert/strict"
import { execFile } from "node:child_process"
import { statSync } from "node:fs"
import { join } from "node:path"
import { parseArgs, promisify } from "node:util"
import { withChannel } from "../../../harness/launch.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"
import type { Heap } from "./node.ts"

const usage = `Two nodes with a heap of 256 MiB each, on a PostgreSQL server of their own. A client fills a collection,
and reads all of it. While it goes on writing, it adds an index and takes a backup. Fails if a result is wrong, or if
the heap of a node grows with the data.

  pnpm check large [--documents 10000000] [--compare]

--compare only fills the collection, and a second one with a tenth of the documents, in another schema. It then starts
nodes on both in turn, and prints their start time, median latencies and memory.

A million documents need about 1 GB of disk.`

const print = (line: string) => process.stdout.write(`${line}\n`)

const { values } = parseArgs({
  options: {
    documents: { type: "string", default: "10000000" },
    compare: { type: "boolean" },
    help: { type: "boolean" }
  }
})
const size = Number(values.documents)
if (values.help || !(size >= 10_000 && size % 10_000 === 0)) {
  print(values.help ? usage : "--documents takes a multiple of 10000")
  process.exit(values.help ? 0 : 1)
}

const document = Schema.Struct({
  _id: Schema.String,
  shop: Schema.Int,
  cents: Schema.Int,
  visits: Schema.Int,
  text: Schema.String
})
class Orders extends Collection.make("orders", { document }) {}
class Indexed extends Collection.make("orders", {
  document,
  indexes: [{ name: "shop", keys: ["shop", "cents"] }]
}) {}

const shops = 1000
const idOf = (n: number) => String(n).padStart(9, "0")
const order = (n: number) => {
  const text = `order ${n} of a customer, with a few words about what it holds`
  return { _id: idOf(n), shop: n % shops, cents: n % 9973, visits: 0, text }
}
const upTo = (length: number) => Array.from({ length }, (_, n) => n)

const smallHeap = "--max-old-space-size=256"
/** The buffers of a node are bounded by fractions of its heap, and fill up at the start. */
const aliveMaxMiB = 128

const startNode = Effect.fnUntraced(function* (url: string) {
  const args = [smallHeap, "--expose-gc", join(import.meta.dirname, "node.ts"), url]
  const { child, nextMessage } = yield* ProgramProcess.startCommand(process.execPath, args, {
    stdio: withChannel
  })
  yield* Effect.promise(nextMessage)
  return { heap: Effect.promise(() => (child.send("heap"), nextMessage() as Promise<Heap>)) }
})

/** Prints the rate of a step and the heap of the nodes. */
const makeStep =
  (heaps: Effect.Effect<ReadonlyArray<Heap>>) =>
  <A, E, R>(what: string, documents: number, work: Effect.Effect<A, E, R>) =>
    Effect.gen(function* () {
      const startMs = performance.now()
      const result = yield* work
      const seconds = (performance.now() - startMs) / 1000
      const all = yield* heaps
      const heap = all.map(({ aliveMiB, mostMiB }) => `${aliveMiB} (${mostMiB})`).join(", ")
      const rate = Math.round(documents / seconds)
      print(`${what}: ${seconds.toFixed(0)} s, ${rate} a second; MiB alive (at most): ${heap}`)
      assert.ok(
        all.every(({ aliveMiB }) => aliveMiB < aliveMaxMiB),
        "the heap has grown"
      )
      return result
    })

const fill = Effect.fnUntraced(function* (step: ReturnType<typeof makeStep>, count: number) {
  const orders = (yield* Client).collection(Orders)
  yield* orders.create
  const add = (from: number) =>
    orders.addAll(
      upTo(100).map((n) => order(from + n)),
      { timeout: "5 minutes" }
    )
  for (const tenth of upTo(10)) {
    const starts = upTo(count / 1000).map((n) => (tenth * count) / 10 + 100 * n)
    const adding = Effect.forEach(starts, add, { concurrency: 40, discard: true })
    yield* step(`filled ${((tenth + 1) * count) / 10}`, count / 10, adding)
  }
})

const fillAndRead = Effect.fnUntraced(function* (step: ReturnType<typeof makeStep>) {
  yield* fill(step, size)
  const orders = (yield* Client).collection(Orders)
  let read = 0
  const reading = Stream.runForEachArray(orders.stream({}, { limit: 1000 }), (page) =>
    Effect.sync(() => page.forEach((each) => assert.equal(each.document.text, order(read++).text)))
  )
  yield* step("read all", size, reading)
  assert.equal(read, size)
})

/** Moves orders into a shop of their own, so that the index has to follow. */
const startWriter = Effect.fnUntraced(function* () {
  const orders = (yield* Client).collection(Orders)
  const moved = new Set<number>()
  let longestMs = 0
  const write = Effect.gen(function* () {
    const [n, startMs] = [Math.floor(Math.random() * size), performance.now()]
    yield* orders.update(
      idOf(n),
      { set: { shop: shops }, inc: { visits: 1 } },
      { timeout: "1 minute" }
    )
    moved.add(n)
    longestMs = Math.max(longestMs, performance.now() - startMs)
  })
  const fiber = yield* Effect.forkScoped(
    Effect.forever(Effect.delay(Effect.uninterruptible(write), 20))
  )
  return Effect.gen(function* () {
    if (fiber.pollUnsafe() !== undefined) yield* Fiber.join(fiber)
    yield* Fiber.interrupt(fiber)
    print(`meanwhile ${moved.size} documents were updated, in at most ${Math.round(longestMs)} ms`)
    return moved
  })
})

const backUp = (seed: string, file: string) =>
  Effect.promise(async () => {
    const distri = join(import.meta.dirname, "../../../cli/src/bin.ts")
    const args = [smallHeap, distri, "backup", file, "--address", seed, "--json"]
    return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout)
  })

const startServer = Postgres.start({ shared_buffers: "1GB", max_wal_size: "4GB" })

const withClient = (seeds: ReadonlyArray<string>) =>
  Effect.provide(Layer.provide(Client.layer({ seeds }), DistriNode.layer))

const median = (values: ReadonlyArray<number>) =>
  values.toSorted((a, b) => a - b)[values.length >> 1]!

const timedMs = <A, E, R>(work: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(work), ([time]) => Duration.toMillis(time))

const medianMs = (count: number, call: (id: string) => Effect.Effect<unknown, unknown>) => {
  const random = Effect.suspend(() => call(idOf(Math.floor(Math.random() * count))))
  return Effect.map(Effect.replicateEffect(timedMs(random), 500), median)
}

/** Starts a node on `count` documents, and calls it for random ones, one at a time. */
const measureNode = Effect.fnUntraced(function* (url: string, count: number) {
  const [startTime, { heap }] = yield* Effect.timed(startNode(url))
  const latencies = yield* Effect.gen(function* () {
    const orders = (yield* Client).collection(Orders)
    return {
      "get, ms": yield* medianMs(count, (id) => orders.get(id)),
      "find 20, ms": yield* medianMs(count, (id) =>
        orders.read({ filter: { _id: { $gte: id } } }, { limit: 20 })
      ),
      "update, ms": yield* medianMs(count, (id) => orders.update(id, { inc: { visits: 1 } }))
    }
  }).pipe(withClient([(yield* heap).address]))
  const { aliveMiB, residentMiB } = yield* heap
  const memory = { "live heap, MiB": aliveMiB, "resident memory, MiB": residentMiB }
  return { "start, ms": Duration.toMillis(startTime), ...latencies, ...memory }
}, Effect.scoped)

const compare = Effect.gen(function* () {
  const server = yield* startServer
  const sides = [size / 10, size].map((count) => ({
    count,
    url: `${server.url}?schema=of_${count}`
  }))
  for (const { count, url } of sides)
    yield* Effect.gen(function* () {
      const { heap } = yield* startNode(url)
      yield* fill(makeStep(Effect.all([heap])), count).pipe(withClient([(yield* heap).address]))
    }).pipe(Effect.scoped)
  yield* server.sql("checkpoint")
  const round = Effect.forEach(sides, ({ count, url }) => measureNode(url, count))
  const rounds = yield* Effect.replicateEffect(round, 5)
  print(`medians of ${rounds.length} rounds, with ${size / 10} and ${size} documents:`)
  for (const name of Object.keys(rounds[0]![0]!)) {
    const [few, many] = [0, 1].map((side) => median(rounds.map((each: any) => each[side][name])))
    print(`${name}: ${few!.toFixed(2)}, ${many!.toFixed(2)} (${(many! / few!).toFixed(2)}x)`)
  }
})

const program = Effect.gen(function* () {
  const server = yield* startServer
  const nodes = yield* Effect.forEach([1, 2], () => startNode(server.url))
  const heaps = Effect.forEach(nodes, ({ heap }) => heap)
  const seeds = (yield* heaps).map(({ address }) => address)
  const step = makeStep(heaps)
  const file = join(server.folder, "orders.backup")

  yield* Effect.gen(function* () {
    yield* fillAndRead(step)
    const orders = (yield* Client).collection(Indexed)
    const stopWriter = yield* startWriter()
    yield* step("added an index", size, orders.create)
    const backup = yield* step("backed up", size, backUp(seeds[0]!, file))
    const moved = yield* stopWriter
    print(`the backup has ${statSync(file).size} bytes: ${JSON.stringify(backup)}`)

    // In the order of the ids, so many matches would be found by a scan of all documents.
    const plan = yield* orders.explain({ filter: { shop: shops }, sort: [["cents", 1]] })
    assert.deepEqual([plan.index, plan.scanned], ["shop", moved.size])
    assert.equal(yield* orders.count({ shop: shops }), moved.size)
    const left = size / shops - [...moved].filter((n) => n % shops === 7).length
    assert.equal(yield* orders.count({ shop: 7 }), left)
    const counting = orders.count({ shop: { $gte: 0 } }, { timeout: "5 minutes" })
    assert.equal(yield* step("counted by the index", size, counting), size)
  }).pipe(Effect.scoped, withClient(seeds))
  const [disk] = yield* server.sql("select pg_size_pretty(pg_database_size('postgres')) as size")
  print(`passed: ${size} documents, ${disk!["size"]} in PostgreSQL`)
})

DistriNode.runMain(Effect.scoped(values.compare ? compare : program))
