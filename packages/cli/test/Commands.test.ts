import { assert, it } from "@effect/vitest"
import { release, Stats } from "@distri/core"
import type * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { newFolder } from "../../harness/newFolder.ts"
import { long } from "../../harness/tags.ts"
import { load } from "../src/Distri.ts"
import * as Files from "../src/terminal/Files.ts"
import { describeHealth, screen } from "../src/Status.ts"
import { commands, distri, run, startNode } from "./inProcess.ts"

const offline = commands()

const pathsOf = ({ subcommands }: Command.Command.Any): Array<string> =>
  subcommands
    .flatMap((group) => group.commands)
    .flatMap((command) => [
      command.name,
      ...pathsOf(command).map((rest) => `${command.name} ${rest}`)
    ])

it.live("[CM1] every command has --json, an example, completions and a line in the docs", () =>
  Effect.gen(function* () {
    const docs = fs.readFileSync(`${import.meta.dirname}/../../../docs/reference/cli.md`, "utf8")
    const completions = yield* offline.text("--completions bash")
    for (const path of pathsOf(distri)) {
      assert.match(
        yield* offline.text(`${path} --help`),
        new RegExp(`--json[^]*EXAMPLES[^]*distri ${path}`)
      )
      assert.include(completions, `_distri_${path.replaceAll(" ", "_")}`)
      assert.include(docs, `\`${path}`)
    }
    assert.match(
      JSON.parse(yield* offline.error("db fnd --json")).error.message,
      /Did you mean this\? find/
    )
  })
)

it.live("[CM40] loads only the command that it runs, with the same help and errors", () =>
  Effect.gen(function* () {
    const helps = distri.subcommands.flatMap((group) =>
      group.commands.map(({ name }) => `${name} --help`)
    )
    const others = [
      "--help",
      "nodes --jsn",
      "nodez call",
      "constructor",
      "enroll -h",
      "--json db fnd",
      "nodes --completions bash"
    ]
    for (const line of [...helps, ...others]) {
      const command = yield* Effect.promise(() => load(line.split(" ")))
      assert.deepStrictEqual(yield* run(line, { command }), yield* run(line), line)
    }
    assert.deepStrictEqual(pathsOf(yield* Effect.promise(() => load(["ready", "call"]))), ["ready"])
  })
)

it.live("[CM2] names a voter that no node reports any longer", () =>
  Effect.gen(function* () {
    const leader = { ...(yield* (yield* startNode()).stats), voters: ["alpha", "beta"] }
    assert.match(describeHealth([leader], undefined), /^beta: no node reports this voter\nWrites/)
  })
)

it.live("[CM2] shows nodes and services, calls each kind of service, and suggests names", () =>
  Effect.gen(function* () {
    const { error, json, stats, succeed, text } = yield* startNode()
    assert.match(yield* text("nodes"), /alpha +ready +leader[^]*Writes work, but stop/)
    assert.match(yield* text("nodes"), new RegExp(`RELEASE\\n.* ${release}\\n`))
    assert.include(yield* text("stats"), `, release ${release})`)
    assert.include(yield* offline.text("--version"), release)
    assert.deepStrictEqual(
      (yield* json("services")).map(({ name }) => name),
      ["Count", "Echo", "Sum"]
    )
    const stdin = Buffer.from([0xff, 0, 10])
    assert.deepStrictEqual((yield* succeed("call Echo -", { stdin })).bytes, stdin)
    assert.strictEqual(yield* text("call Count 3"), "1\n2\n3")
    assert.strictEqual(yield* text("call Sum - --stream lines", { stdin: "1\r\n2\r\n" }), "3")
    assert.match(
      yield* error("call Sum - --stream lines", { stdin }),
      /not text in UTF-8; save it as UTF-8\s*$/
    )
    assert.include(yield* error("call Sum 1"), "add --stream")
    assert.include(yield* error("call eho"), 'did you mean "Echo"?')
    assert.include(yield* error("stats alpah"), 'did you mean "alpha"?')
    assert.lengthOf(yield* json("top --count 2 --interval 1ms"), 2)

    const before = yield* stats
    const { accepted, received, uptimeMs } = before
    const after = new Stats.Stats({
      ...before,
      uptimeMs: uptimeMs + 2000,
      received: received + 100,
      accepted: accepted + 90,
      survives: -1
    })
    assert.match(screen([before], [after]), /writes fail[^]*alpha +ready +leader +50 +5 /)
  })
)

long(it.live)("[CM2] [CM8] reads and changes documents, and deletes many only when confirmed", () =>
  Effect.gen(function* () {
    const { error, json, text } = yield* startNode()
    assert.strictEqual(yield* text('db add items {"_id":"a","n":1,"old":true}'), "a")
    yield* text('db update items b {"n":1} --upsert')
    const guarded = 'db update items b {"$mul":{"n":2}} --if {"n":1}'
    yield* text(guarded)
    yield* error(guarded)
    const [{ rev }] = yield* json("db get items a --rev")
    const change = `db update items a {"$inc":{"n":-1},"$unset":{"old":""}} --if-rev ${rev}`
    yield* text(change)
    assert.include(JSON.parse(yield* error(`${change} --json`)).error, {
      _tag: "RevisionMismatch",
      expected: rev
    })
    assert.deepStrictEqual(yield* json("db find items --sort n:desc"), [
      { _id: "b", n: 2 },
      { _id: "a", n: 0 }
    ])
    assert.strictEqual(
      yield* text('db watch items {"n":2} --from start --limit 1'),
      'stored   {"_id":"b","n":2}'
    )
    assert.match(yield* text("db index items n --unique"), /by_n +n +yes/)
    assert.include(yield* error("db find item"), 'did you mean "items"?')
    assert.include(yield* error("db drop items"), "would delete 2 documents")
    assert.include(yield* error('db delete items --filter {"n":2}'), "would delete 1 document")
    assert.strictEqual(yield* text('db delete items --filter {"n":2} --yes'), "deleted 1 document")
    assert.match(yield* text("db ls"), /items +1 /)
  })
)

it.live("[CM8] updates each match of a filter once, also if that takes several writes", () =>
  Effect.gen(function* () {
    const { error, json, text } = yield* startNode()
    const before = Array.from({ length: 24 }, (_, n) => ({ _id: `a${10 + n}`, n }))
    yield* text("db import items", { stdin: JSON.stringify(before) })
    // The operands count towards the 4 MiB of a write once per document.
    const stdin = JSON.stringify({ $inc: { n: 1 }, $pull: { none: "x".repeat(200_000) } })
    const update = 'db update items - --filter {"n":{"$gt":0}}'
    assert.include(yield* error(update, { stdin }), "would update 23 documents")
    assert.include(yield* error(`${update} --yes --replace`), "need an ID")
    assert.include(yield* error('db update items {"n":1} {"n":2} --upsert'), "--filter FILTER")
    assert.deepStrictEqual(yield* json(`${update} --yes`, { stdin }), [
      { matched: 23, modified: 23 }
    ])
    assert.deepStrictEqual(
      yield* json("db find items"),
      before.map(({ _id, n }) => ({ _id, n: n > 0 ? n + 1 : n }))
    )
    yield* text(`db add items {"_id":"z","n":1,"none":0}`)
    assert.match(yield* error(`${update} --yes`, { stdin }), /21 documents already got[^]*in "z"/)
  })
)

const documents = [
  {
    _id: "007",
    at: { $date: "2026-02-01T10:00:00.250Z" },
    mixed: "1",
    place: { zip: "12345" },
    text: '=1+1,"a"\r\nb'
  },
  {
    _id: "8",
    bytes: { $binary: { base64: "AP8=", subType: "00" } },
    list: [1, { a: null }],
    mixed: 1,
    n: -1.234,
    text: "'@é\u009b"
  },
  {
    _id: "9",
    at: { $date: { $numberLong: "-1000" } },
    n: 1e21,
    ok: false,
    place: {},
    'q"\\': " x "
  }
]
const lines = documents.map((document) => JSON.stringify(document)).join("\n")

long(it.live)(
  "[CM4] [CM7] an export imports as the same documents in each format, and text stays text",
  () =>
    Effect.gen(function* () {
      const { json, text } = yield* startNode()
      yield* text("db import source", { stdin: lines })
      for (const format of ["jsonl", "json", "csv"]) {
        const stdin = yield* text(`db export source --format ${format}`)
        assert.include(stdin, format === "csv" ? `"'=1+1` : "\\u009b")
        yield* text(`db import ${format}`, { stdin })
        assert.deepStrictEqual(yield* json(`db find ${format}`), documents)
      }
      assert.notInclude(yield* text("db export source --format csv", { isTTY: true }), "\u009b")
      assert.strictEqual(yield* text("call Echo \u001B[2J", { isTTY: true }), "\\u001b[2J")
    })
)

it.live("[CM4] an empty export imports in each format", () =>
  Effect.gen(function* () {
    const { text } = yield* startNode()
    yield* text("db import none")
    for (const format of ["jsonl", "json", "csv"]) {
      const stdin = yield* text(`db export none --format ${format}`)
      assert.strictEqual(
        yield* text("db import copy", { stdin }),
        "copy: 0 added, 0 replaced, 0 kept"
      )
    }
  })
)

it.live("[CM7] prints an id as text, in results and in errors", () =>
  Effect.gen(function* () {
    const { error, text } = yield* startNode()
    const [id, shown] = ["\u001B[2J\u009B", "\\u001b[2J\\u009b"]
    assert.strictEqual(yield* text(`db add items ${JSON.stringify({ _id: id })}`), shown)
    assert.strictEqual(yield* text(`db update items ${id} {"n":1}`), `updated ${shown}`)
    assert.strictEqual(yield* text(`db delete items ${id}`), `deleted ${shown}`)
    assert.notMatch(yield* error(`db get items ${id}`), /\p{Cc}/u)
    assert.notMatch(yield* error(`db get items ${id} --json`), /\p{Cc}/u)
  })
)

it.live("rejects input of which a part would be dropped, and names flags without effect", () =>
  Effect.gen(function* () {
    const { error, succeed } = yield* startNode()
    for (const [line, says] of [
      ['db delete items --yes --filter {"n":{"$gt":1},"n":{"$lt":5}}', '"n" occurs twice'],
      ['db add items {"n":{"$numberLong":"9007199254740993"}}', "cannot be stored exactly"],
      ["db find items --sort=-n:asc", "cannot sort by"],
      ["call Echo x --idempotency-key=", "--idempotency-key is empty"],
      ["call Echo x --header a:1 --header A:2", "given twice"],
      ['call Echo x --user {"id":"a","org":9007199254740993}', "would become"],
      ["call Echo 9007199254740993 --live", "would become"]
    ] as const)
      assert.include(yield* error(line), says)
    yield* succeed("db add items {}")
    const { stderr } = yield* succeed("db find items --count --limit 1")
    assert.strictEqual(stderr, "--limit has no effect with --count")
  })
)

long(it.live)("[CM5] an import checks the whole file first, and says how far it got", () =>
  Effect.gen(function* () {
    const { error, json, succeed, text } = yield* startNode()
    const stdin = Array.from(
      { length: 1100 },
      (_, n) => `{"_id":${n},"text":"${"é}".repeat(20)}"}\n`
    ).join("")
    assert.include(yield* error("db import items", { stdin: `${stdin}{"a.b":1}` }), "line 1101")
    assert.isEmpty(yield* json("db ls"))
    yield* text('db add items {"_id":"150"}')
    assert.match(
      yield* error("db import items", { stdin }),
      /line 151: .*"150"\s+imported 100 of 1,100/
    )
    const resumed = yield* succeed("db import items --on-conflict keep", { stdin, isTTY: true })
    assert.strictEqual(resumed.stdout, "items: 999 added, 0 replaced, 101 kept")
    assert.include(resumed.stderr, "importing: 100 of 1,100 (9 %)")
    assert.lengthOf(yield* json("db export items"), 1100)
  })
)

long(it.live)("[CM3] [BK2] [BK7] backs up, restores in both ways, and recovers from a folder", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    const [file, data] = [`${folder}/shop.backup`, `${folder}/data`]
    const { error, json, text } = yield* startNode()
    yield* text("db import items", { stdin: lines })
    const [saved] = yield* json(`backup ${file}`)
    assert.deepStrictEqual(saved.collections, [{ name: "items", documents: 3 }])
    assert.include(yield* error(`backup ${file}`), "--force")
    yield* error(`db export items --sort a..b --out ${file} --force`)
    assert.deepStrictEqual(yield* offline.json(`restore ${file} --check`), [saved])
    assert.include(yield* error(`restore ${file} --all`), "already has documents in items")
    assert.include(yield* error(`restore ${file} --all --drop --on-conflict keep`), "only one")
    assert.match(yield* text(`restore ${file} --collection items --as copy`), /copy +3 +0 +0/)
    assert.include(yield* text(`recover ${folder}/running.backup`), "alpha still leads a majority")

    const stdin = fs.readFileSync(file).subarray(0, -1)
    assert.include(
      yield* offline.error(`restore - --data ${data}`, { stdin }),
      "not a readable backup"
    )
    yield* offline.text(`restore ${file} --data ${data}`)
    yield* Effect.scoped(
      Effect.gen(function* () {
        const restored = yield* startNode({ name: "beta", data })
        assert.deepStrictEqual(yield* restored.json("db find items"), documents)
        fs.cpSync(data, `${data}-old`, {
          recursive: true,
          filter: (name) => !/(lock.*|\.part)$/.test(name.slice(data.length))
        })
        yield* restored.text("db delete items 8")
      })
    )
    assert.include(yield* offline.error(`restore ${file} --data ${data}`), "is not empty")
    assert.match(
      yield* offline.text(`recover ${file} --force --from ${data}-old --from ${data}`),
      /copy of \S+data: 2 documents[^]*may be missing/
    )
  })
)

it.live("[CM3] keeps a file that appears while one of the same name is being written", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    const file = `${folder}/shop.backup`
    const fast = Files.writeTo(file, false, (write) => write("fast"))
    const slow = Files.writeTo(file, false, (write) => Effect.andThen(write("slow"), fast))
    assert.include((yield* Effect.flip(slow)).issue, "--force")
    assert.strictEqual(fs.readFileSync(file, "utf8"), "fast")
    assert.deepStrictEqual(fs.readdirSync(folder), ["shop.backup"])
  })
)
