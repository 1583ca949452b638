import { Collection, Database } from "@distri/core"
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Writable } from "node:stream"
import { long } from "../../harness/tags.ts"
import * as Program from "../src/terminal/Program.ts"
import { distri, startNode } from "./inProcess.ts"

long(it.live)("[CM16] replaces an index by a build, and lists a failed build", () =>
  Effect.gen(function* () {
    const { error, json, succeed, text } = yield* startNode()
    const items = Array.from({ length: 100 }, (_, n) => ({ _id: `\u001b${n}`, n, kind: 1 }))
    yield* succeed("db import items", { stdin: JSON.stringify(items) })
    yield* succeed("db index items kind")
    yield* succeed("db index items n --drop by_kind")
    assert.include(yield* error("db index items --cancel"), "items has no build to cancel")

    const replaced = yield* succeed("db index items n --unique --drop by_n", { isTTY: true })
    assert.match(replaced.stdout, /by_n +n +yes/)
    assert.include(yield* error("db index items kind --drop typo"), `no index "typo"`)

    const duplicate = /the document "\\u001b\d+" of "items" has this key/
    assert.match(yield* error("db index items kind --unique"), duplicate)
    assert.match(yield* text("db index"), /items +by_kind +failed: the document "\\u001b/)
    assert.deepInclude((yield* json("db index"))[0].failure, { _tag: "DuplicateKey" })
    assert.match((yield* succeed("db index items")).stderr, duplicate)
    assert.match(yield* text("db index items --cancel"), /by_n +n +yes$/)
    assert.strictEqual(yield* text("db index"), "")
  })
)

it.live("[DB65] the commands add what is missing", () =>
  Effect.gen(function* () {
    const { context, succeed } = yield* startNode()
    const { documents, missingIndexes } = Context.get(context, Database)
    const text = Schema.String
    const Items = Collection.make("items", {
      document: Schema.Struct({ _id: text, a: text, b: text, until: Schema.Date }),
      indexes: [
        { name: "notUnique", keys: ["a"], unique: true },
        { name: "otherKeys", keys: ["b", "a"] },
        { name: "otherName", keys: ["until"] },
        { name: "absent", keys: ["b.$folded"] }
      ],
      expires: "until"
    })
    const indexes = Object.entries({ notUnique: "a", otherKeys: "b", by_until: "until" }).map(
      ([name, key]) => ({ name, keys: [key] })
    )
    yield* documents.execute({
      _tag: "CreateCollection",
      collection: "items",
      indexes,
      documentsMax: 9
    })
    const adding = Collection.over(documents, Items).add({ a: "a", b: "b", until: new Date(4e12) })
    yield* Effect.flip(adding)
    const commands = missingIndexes!.now().map(({ command }) => command)
    assert.deepStrictEqual(commands, [
      "distri db index items a --name notUnique --unique --drop notUnique",
      "distri db index items b,a --name otherKeys --drop otherKeys",
      "distri db index items 'b.$folded' --name absent",
      "distri db index items --expires until"
    ])
    for (const command of commands)
      yield* succeed(command.replace(/^distri /, "").replaceAll("'", ""))
    assert.isEmpty(missingIndexes!.now())
    yield* adding
    assert.strictEqual((yield* documents.describe!("items"))?.documentsMax, 9)
    yield* succeed("db index items --expires=")
    assert.hasAllKeys(yield* documents.describe!("items"), ["indexes", "documentsMax"])
  })
)

it.live("[CM17] leaves a build running when it is interrupted, and cancels it on request", () =>
  Effect.gen(function* () {
    // A build waits while the database is nearly full.
    const node = yield* startNode({ databaseLimits: { maxBytes: 100_000 } })
    const { address, context, succeed, text } = node
    const { documents } = Context.get(context, Database)
    yield* succeed("db add items -", { stdin: JSON.stringify({ text: "x".repeat(99_000) }) })

    let written = ""
    const stderr = new Writable({
      write: (piece, _, done) => {
        written += piece
        if (String(piece).includes("building")) setImmediate(() => waiting.interruptUnsafe())
        done()
      }
    })
    const streams = { ...process, stderr: Object.assign(stderr, { isTTY: true }) }
    const waiting = yield* Program.main(distri, [
      "db",
      "index",
      "items",
      "n",
      "--address",
      address
    ]).pipe(Effect.provide(Layer.succeed(Program.StandardStreams, streams)), Effect.forkScoped)
    yield* Fiber.await(waiting)
    assert.include(written, "building: 0 of 1 document (0 %)")
    assert.include(written, `the build goes on; "distri db index items" shows it`)
    assert.match(yield* text("db index"), /items +by_n +0 of 1 document /)
    const cancelled = yield* succeed("db index items --cancel")
    assert.strictEqual(cancelled.stderr, "cancelled the build of by_n")
    assert.notInclude(cancelled.stdout, "by_n")
    assert.isEmpty(yield* documents.builds!())
  })
)
