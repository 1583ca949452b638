/**
 * Measures many nodes that follow one log, each a process on this machine.
 *
 *   pnpm bench-engines [--nodes 50] [--seconds 8] [--engine embedded] [--engine jetstream]
 *
 * Both engines sync each write to disk. A client writes five probes a second: first alone, then beside 64
 * writers. "behind" is the time from sending a probe until a node has applied it, over all nodes. "writes/s"
 * counts until the last node has applied the last write.
 */
import { Client } from "@distri/core"
import { DistriNode } from "@distri/node"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import { sumAll } from "effect/Number"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import * as path from "node:path"
import { parseArgs } from "node:util"
import { answerHelp } from "../../../../scripts/help.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"
import * as FreePorts from "../../../harness/FreePorts.ts"
import * as NatsCluster from "../../../harness/nats/NatsCluster.ts"
import type { Sample } from "./node.ts"

answerHelp()
const Count = Schema.FiniteFromString.check(Schema.isInt(), Schema.isGreaterThan(0))
const Engine = Schema.Literals(["embedded", "jetstream"])
const flags = Schema.decodeUnknownSync(
  Schema.Struct({ nodes: Count, seconds: Count, engine: Schema.Array(Engine) })
)(
  parseArgs({
    options: {
      nodes: { type: "string", default: "50" },
      seconds: { type: "string", default: "8" },
      engine: { type: "string", multiple: true, default: [...Engine.literals] }
    }
  }).values
)

/** With the default, each node would preallocate over 100 MiB. */
const log = { segmentBytes: 4 * 2 ** 20 }
const together = { concurrency: "unbounded" } as const
const nowMs = () => Number(process.hrtime.bigint()) / 1e6
const quantile = (values: ReadonlyArray<number>, share: number) =>
  Math.round(values.toSorted((a, b) => a - b)[Math.floor(share * (values.length - 1))]!)

/** Returns an effect that samples the node. */
const startNode = Effect.fnUntraced(function* (options: object) {
  const samples = yield* Queue.make<Sample>()
  const { ended, send } = yield* ProgramProcess.start({
    file: path.join(import.meta.dirname, "node.ts"),
    args: [JSON.stringify(options)],
    onMessage: (sample) => Queue.offerUnsafe(samples, sample as Sample)
  })
  const next = Effect.raceFirst(
    Queue.take(samples),
    Effect.flatMap(ended, (how) => Effect.die(`a node ended with ${how}`))
  )
  yield* next
  return Effect.andThen(send("sample"), next)
})

const runLoad = Effect.fnUntraced(function* (
  sampleAll: Effect.Effect<ReadonlyArray<Sample>>,
  writers: number
) {
  const { documents } = yield* Client
  const sentAtMs = new Map<string, number>()
  let writes = 0
  const add = (collection: string) =>
    Effect.suspend(() => {
      const _id = `${writers}-${(writes += 1)}`
      if (collection === "probes") sentAtMs.set(_id, nowMs())
      return Effect.as(
        documents.execute({
          _tag: "AddDocument",
          collection,
          document: { _id, text: "x".repeat(100) }
        }),
        _id
      )
    })
  const before = yield* sampleAll
  const startMs = nowMs()
  yield* Effect.forEach(
    [Effect.delay(add("probes"), "200 millis"), ...Effect.replicate(add("load"), writers)],
    (write) => Effect.repeat(write, { while: () => nowMs() - startMs < flags.seconds * 1000 }),
    together
  )
  const last = yield* add("probes")
  const after = yield* Effect.repeat(Effect.delay(sampleAll, "250 millis"), {
    until: (all) => all.every(({ appliedAtMs }) => last in appliedAtMs)
  })
  const endMs = Math.max(...after.map(({ appliedAtMs }) => appliedAtMs[last]!))
  const behind = after.flatMap(({ appliedAtMs }) =>
    Array.from(sentAtMs, ([id, ms]) => appliedAtMs[id]! - ms)
  )
  const cpuMs = sumAll(after.map((sample, at) => sample.cpuMs - before[at]!.cpuMs))
  return {
    "writes/s": Math.round((1000 * writes) / (endMs - startMs)),
    "behind p50, ms": quantile(behind, 0.5),
    "behind p99, ms": quantile(behind, 0.99),
    "median RSS, MiB": quantile(
      after.map(({ rss }) => rss / 2 ** 20),
      0.5
    ),
    "cores, all nodes": Number((cpuMs / (nowMs() - startMs)).toFixed(2))
  }
})

const measure = Effect.fnUntraced(function* (engine: typeof Engine.Type) {
  yield* Console.log(`${engine}: starting ${flags.nodes} nodes`)
  const folder = yield* newFolder
  const servers = engine === "jetstream" ? (yield* NatsCluster.start(folder)).url : undefined
  const addresses = (yield* FreePorts.find(flags.nodes)).toSorted()
  const seeds = addresses.slice(0, 3)
  const nodes = yield* Effect.forEach(
    addresses,
    (listen, at) =>
      startNode(
        servers ? { listen, servers } : { listen, seeds, log, data: path.join(folder, `${at}`) }
      ),
    { concurrency: 6 }
  )
  yield* Console.log(`${engine}: measuring`)
  yield* Effect.gen(function* () {
    const { documents } = yield* Client
    for (const collection of ["probes", "load"])
      yield* documents.execute({ _tag: "CreateCollection", collection })
    yield* Effect.sleep("3 seconds")
    const sampleAll = Effect.all(nodes, together)
    yield* Console.table({
      "probes only": yield* runLoad(sampleAll, 0),
      "64 writers": yield* runLoad(sampleAll, 64)
    })
  }).pipe(Effect.provide(Client.layer({ seeds })))
}, Effect.scoped)

Effect.forEach(flags.engine, measure).pipe(Effect.provide(DistriNode.layer), DistriNode.runMain)
