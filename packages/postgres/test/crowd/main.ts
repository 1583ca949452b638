/** `pnpm check crowd`: many large reads at once, on a small heap. See `--help`. */
import { Client } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Layer, Option, Stream } from "effect"
import assert from "node:assert/strict"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { withChannel } from "../../../harness/launch.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as ProgramProcess from "../../../harness/ProgramProcess.ts"
import type { Heap } from "../large/node.ts"
import { Change, from, idOf, limit, Look, Posts } from "./services.ts"

const usage = `One node with a heap of 256 MiB gets many reads at once, of one kind after the other. Most load 600 to 1,000
documents. Fails unless each ends with the right result or with Overloaded, some have a result, and
small reads pass meanwhile.

  pnpm check crowd [--reads 200] [--bytes 8000] [find total sort aggregate transaction query mutation live mixed]`

const print = (line: string) => process.stdout.write(`${line}\n`)

const { positionals, values } = parseArgs({
  options: {
    reads: { type: "string", default: "200" },
    bytes: { type: "string", default: "8000" },
    help: { type: "boolean" }
  },
  allowPositionals: true
})
const reads = Number(values.reads)
if (values.help || !(reads > 0)) {
  print(usage)
  process.exit(values.help ? 0 : 1)
}

const size = reads + 800
const timeout = "2 minutes"
const upTo = (length: number) => Array.from({ length }, (_, n) => n)

/** Returns whether its result is right. */
type Read = (n: number) => Effect.Effect<boolean, { readonly _tag: string }>

const readsOf = (client: Client["Service"]): Record<string, Read> => {
  const posts = client.collection(Posts)
  const sort = [["rank", -1]] as const
  const kinds: Record<string, Read> = {
    find: (n) =>
      Effect.map(
        posts.read({ filter: from(n) }, { limit, timeout }),
        ({ found }) => found[0]!.document.rank === n
      ),
    total: (n) =>
      Effect.map(
        posts.read({ filter: { rank: { $gte: n } } }, { limit, total: true, timeout }),
        ({ total }) => total === size - n
      ),
    sort: (n) =>
      Effect.map(
        posts.read({ filter: from(n), sort }, { skip: limit, limit: 1, timeout }),
        ({ found }) => found[0]!.document.rank === size - 1 - limit
      ),
    aggregate: (n) =>
      Effect.map(posts.distinct("rank", from(n), { timeout }), ({ length }) => length === size - n),
    transaction: (n) =>
      client.transaction(
        function* (tx) {
          const found = yield* tx.collection(Posts).find({ filter: from(n), sort, limit: 50 })
          return found[0]!.rank === size - 1
        },
        { timeout }
      ),
    query: (n) => Effect.map(client.call(Look, n, { timeout }), (count) => count === limit),
    mutation: (n) => Effect.map(client.call(Change, n, { timeout }), (count) => count === limit),
    live: (n) =>
      Effect.map(
        Stream.runHead(client.live!(Look, n)),
        Option.exists(({ value }) => value === limit)
      )
  }
  const all = Object.values(kinds)
  return { ...kinds, mixed: (n) => all[n % all.length]!(n) }
}

const crowd = Effect.fnUntraced(function* (read: Read, small: Effect.Effect<unknown, unknown>) {
  const startMs = performance.now()
  const smallMs: Array<number> = []
  const probe = Effect.suspend(() => {
    const askedMs = performance.now()
    return Effect.map(small, () => smallMs.push(Math.round(performance.now() - askedMs)))
  })
  const ends = yield* Effect.raceFirst(
    Effect.forEach(
      upTo(reads),
      (n) =>
        Effect.catchIf(
          read(n),
          ({ _tag }) => _tag === "Overloaded",
          () => Effect.undefined
        ),
      { concurrency: "unbounded" }
    ),
    Effect.forever(Effect.delay(probe, 50))
  )
  const results = ends.filter(Boolean).length
  assert.ok(!ends.includes(false), "a result is wrong")
  assert.ok(results > 0, "no read has a result")
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
  return `${results} results, ${reads - results} Overloaded in ${seconds} s; ${smallMs.length} small reads, at most ${Math.max(...smallMs)} ms`
})

const program = Effect.gen(function* () {
  const { url } = yield* Postgres.start()
  const args = [
    "--max-old-space-size=256",
    "--expose-gc",
    join(import.meta.dirname, "../large/node.ts"),
    url
  ]
  const { child, nextMessage } = yield* ProgramProcess.startCommand(process.execPath, args, {
    stdio: withChannel
  })
  yield* Effect.promise(nextMessage)
  const heap = Effect.promise(() => (child.send("heap"), nextMessage() as Promise<Heap>))
  const died = Effect.callback<never>((resume) => {
    child.once("exit", (code, signal) =>
      resume(Effect.die(`the node has ended: ${signal ?? code}`))
    )
  })
  const seeds = [(yield* heap).address]

  yield* Effect.gen(function* () {
    const client = yield* Client
    const posts = client.collection(Posts)
    yield* posts.create
    const add = (n: number) =>
      posts.add({ _id: idOf(n), rank: n, text: "x".repeat(Number(values.bytes)) })
    yield* Effect.forEach(upTo(size), add, { concurrency: 50 })
    let probes = 0
    const small = Effect.suspend(() => posts.read({ filter: from(probes++ % size) }, { limit: 2 }))
    const kinds = readsOf(client)
    for (const kind of positionals.length > 0 ? positionals : Object.keys(kinds)) {
      const ended = yield* crowd(kinds[kind]!, small)
      const { aliveMiB, mostMiB } = yield* heap
      print(`${kind}: ${ended}; heap at most ${mostMiB} MiB, then ${aliveMiB}`)
    }
  }).pipe(
    Effect.raceFirst(died),
    Effect.provide(Layer.provide(Client.layer({ seeds }), DistriNode.layer))
  )
  print("passed")
})

DistriNode.runMain(Effect.scoped(program))
