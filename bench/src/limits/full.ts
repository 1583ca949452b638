/**
 * Fills nodes with small heaps until writes fail with `DatabaseFull`, restarts a node if the data can survive
 * that, deletes half of the documents, and refills. Exits with status 1 if a step fails.
 *
 * Usage: `node full.ts [--heap MiB] [--nodes N] [--data FOLDER] [SHAPE ...]`
 */
import { Client } from "@distri/core/Client"
import { startCommand } from "@distri/harness/ProgramProcess"
import { type Launched, withChannel } from "@distri/harness/launch"
import { freePorts } from "@distri/harness/ports"
import * as DistriNode from "@distri/node/DistriNode"
import type { Fields } from "@distri/store/value/Value"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    heap: { type: "string", default: "128" },
    nodes: { type: "string", default: "1" },
    data: { type: "string" }
  }
})

const arrayOf = <A>(length: number, make: () => A) => Array.from({ length }, make)
const randomWord = () => String.fromCharCode(...arrayOf(8, () => 97 + Math.random() * 26))

/** Document generators by SHAPE. Each shape gets its own cloud, and a collection named after it. */
const shapes: Record<string, () => Fields> = {
  people: () => ({ name: randomWord(), age: 30, text: "x".repeat(175) }),
  texts: () => ({ text: "x".repeat(100_000) }),
  bytes: () => ({ bytes: new Uint8Array(100_000) }),
  objects: () => ({ list: arrayOf(5000, () => ({})) }),
  // With random field names, the database's size estimate is a quarter of the real size. So `DatabaseFull`
  // must come from the measured heap usage.
  names: () => Object.fromEntries(arrayOf(10, () => [randomWord(), 1]))
}

/** Starts a node in a child process, and waits for its message that it is ready. */
const startNode = (listen: string, seeds: ReadonlyArray<string>) => {
  const [, port] = listen.split(":")
  const dataArgs = values.data === undefined ? [] : [`--data=${values.data}/${port}`]
  const args = [`--listen=${listen}`, `--seeds=${seeds.join()}`, ...dataArgs]
  const execArgv = [...process.execArgv, `--max-old-space-size=${values.heap}`]
  const file = join(import.meta.dirname, "../log/node.ts")
  return startCommand(process.execPath, [...execArgv, file, ...args], { stdio: withChannel }).pipe(
    Effect.tap(({ nextMessage }) => Effect.promise(nextMessage)),
    Effect.timeout("1 minute")
  )
}

/** The peak resident memory. Throws for a process that has ended. Linux only. */
const peakMiB = ({ child: { pid } }: Launched) =>
  Math.round(Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]) / 1024)

const runShape = Effect.fnUntraced(function* (shape: string) {
  const collection = shape
  const ports = yield* Effect.promise(() => freePorts(Number(values.nodes)))
  const seeds = ports.map((port) => `127.0.0.1:${port}`)
  const nodes = yield* Effect.forEach(seeds, (seed) => startNode(seed, seeds), {
    concurrency: "unbounded"
  })
  const { documents } = yield* Effect.provideContext(
    Client,
    yield* Layer.build(Client.layer({ seeds }))
  )
  /** Runs 128 writers until each gets `DatabaseFull`, and returns the number of documents. */
  const fill = Effect.suspend(() =>
    documents.execute(
      { _tag: "AddDocument", collection, document: shapes[shape]!() },
      { timeout: "1 minute" }
    )
  ).pipe(
    Effect.retry({
      while: ({ _tag }) => _tag === "Overloaded",
      schedule: Schedule.spaced(100),
      times: 20
    }),
    Effect.forever,
    Effect.catchTag("DatabaseFull", () => Effect.void),
    Effect.replicateEffect(128, { concurrency: "unbounded" }),
    Effect.andThen(documents.count(collection))
  )
  yield* documents.execute({ _tag: "CreateCollection", collection })
  const countWhenFull = yield* fill
  const peaksWhenFull = nodes.map(peakMiB)
  const dataSurvivesRestart = nodes.length >= 3 || values.data !== undefined
  if (dataSurvivesRestart) {
    nodes[0]!.child.kill()
    yield* Effect.promise(() => nodes[0]!.ended)
    nodes[0] = yield* startNode(seeds[0]!, seeds)
  }
  const deleteBatchSize = Math.min(10_000, Math.ceil(countWhenFull / 10))
  const countAfterDelete = yield* documents
    .execute({ _tag: "DeleteDocuments", collection, filter: {}, limit: deleteBatchSize })
    .pipe(
      Effect.andThen(documents.count(collection)),
      Effect.repeat({ until: (count) => count <= countWhenFull / 2 })
    )
  const countAfterRefill = yield* fill
  const peak = Math.max(...peaksWhenFull, ...nodes.map(peakMiB))
  yield* Console.log(
    `${shape}: DatabaseFull at ${countWhenFull}, deleted to ${countAfterDelete}, DatabaseFull at ${countAfterRefill}; at most ${peak} MiB resident`
  )
  if (countAfterRefill === countAfterDelete) return yield* Effect.die("deleting made no room")
}, Effect.scoped)

Effect.forEach(positionals.length > 0 ? positionals : Object.keys(shapes), (shape) =>
  runShape(shape)
).pipe(Effect.provide(DistriNode.layer), DistriNode.runMain)
