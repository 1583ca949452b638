import { Client, CloudNode, Collection, Database } from "@distri/core"
import { assert } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Platform } from "../../gateway/test/support.ts"
import { makeSampler } from "../src/overview/sampler.ts"
import { Notes } from "./support.ts"

const seeds = ["127.0.0.1:7401", "127.0.0.1:7402"]

/** Two nodes with 1,000 notes. */
const start = Effect.gen(function* () {
  const contexts = yield* Effect.forEach(
    seeds,
    (listen, at) =>
      Layer.build(CloudNode.layer(RpcGroup.make(), { listen, seeds, name: "ab"[at] })),
    { concurrency: "unbounded" }
  )
  const [a, b] = contexts.map((context) => Context.get(context, Database).documents)
  const notes = Collection.over(a!, Notes)
  yield* notes.create
  yield* notes.addAll(Array.from({ length: 1000 }, (_, at) => ({ text: "", at: new Date(at) })))
  const client = Context.get(yield* Layer.build(Client.layer({ seeds })), Client)
  return { a: a!, b: b!, client, notes }
})

const rowsBy = (sampled: Client["Service"]) =>
  Effect.map(Effect.flatten(makeSampler(sampled, 2000)), ({ slowQueries }) =>
    slowQueries.map(({ examined, nodes, shape, times }) => [shape, times, examined, ...nodes])
  )

long(simulated)("[DA10] adds up the slow queries of all nodes", () =>
  Effect.gen(function* () {
    const { a, b, client, notes } = yield* start
    yield* notes.deleteAll({ text: "none" })
    for (const documents of [a, b, b]) yield* documents.count("notes", { text: "none" })
    assert.deepStrictEqual(yield* rowsBy(client), [
      ["count { text: ? }", 3, 3000, "a", "b"],
      ["delete { text: ? }", 1, 1000, "a", "b"]
    ])
  }).pipe(Effect.provide(Platform))
)

simulated("[DA17] the verdict names an index that a client misses, until it is there", () =>
  Effect.gen(function* () {
    const { a, client } = yield* start
    const sample = Effect.map(yield* makeSampler(client, 0), ({ verdict }) => verdict)
    const before = yield* sample
    const index = { name: "text", keys: ["text"] } as const
    const Indexed = Collection.make("notes", { document: Notes.document, indexes: [index] })
    yield* Effect.andThen(client.collection(Indexed).get("any"), Effect.sleep("3 seconds"))
    const { detail, level } = yield* sample
    assert.deepStrictEqual(
      [level, detail.split("run: ")[1]],
      ["warning", "distri db index notes text --name text"]
    )
    yield* a.execute({ _tag: "CreateIndex", collection: "notes", index })
    assert.deepStrictEqual(yield* Effect.delay(sample, 100), before)
  }).pipe(Effect.provide(Platform))
)

long(simulated)("[DA11] lists a build with its progress, and then why it has failed", () =>
  Effect.gen(function* () {
    const { a, client } = yield* start
    const sample = Effect.map(yield* makeSampler(client, 0), ({ builds }) => builds)
    assert.isEmpty(yield* sample)
    const create = (name: string, unique: boolean) =>
      a.execute({
        _tag: "CreateIndex",
        collection: "notes",
        index: { name, keys: [name], unique },
        background: true
      })
    yield* create("at", true)
    const [running] = yield* sample
    assert.deepInclude(running, { collection: "notes", indexes: ["at"], total: 1000 })
    assert.isBelow(running!.done, 1000)
    assert.isEmpty(yield* Effect.delay(sample, "5 seconds"))
    yield* create("text", true)
    const [failed] = yield* Effect.delay(sample, "5 seconds")
    assert.include(failed!.failure, `in the unique index "text"`)
  }).pipe(Effect.provide(Platform))
)
