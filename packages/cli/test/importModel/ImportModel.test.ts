/**
 * Exports generated documents, perhaps migrates them, edits the file, and imports it in each mode. `scenario.ts` says
 * what must happen. `RUNS=500` tries more seeds, and `SEED=41` repeats one.
 */
// @module-tag long
import { CloudNode, Database } from "@distri/core"
import type { Fields } from "@distri/store/value/Value"
import { assert, it } from "@effect/vitest"
import { Array, Context, Effect, Layer, Logger } from "effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { readFileSync, writeFileSync } from "node:fs"
import { isDeepStrictEqual } from "node:util"
import { address } from "../../../harness/cloud.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import { Random } from "../../../simulation/src/random/Random.ts"
import { run } from "../inProcess.ts"
import { platform } from "../model/cloud.ts"
import { simulate } from "../model/simulate.ts"
import { editFile } from "./files.ts"
import { type Doc, type Release, releases } from "./releases.ts"
import { dutyOf, expectedOf, generate, read, type Round } from "./scenario.ts"

const roundsPerSeed = 5
const first = Number(process.env["SEED"] ?? 1)
/** Each has found a bug. */
const pinned = process.env["SEED"] || process.env["RUNS"] ? [] : [18, 56, 81, 961]
const runs = Number(process.env["RUNS"] ?? (process.env["SEED"] ? 1 : releases.length))
const seeds = [...Array.makeBy(runs, (at) => first + at), ...pinned]

it.each(seeds)(
  "[CM4] [CM30] [CM32] an import writes what its file means: seed %i",
  async (seed) => {
    const issues = Effect.runSync(await simulate({ seed, turnMs: 0 }, check(seed)))
    assert.isEmpty(issues, issues.join("\n\n"))
  }
)

const check = (seed: number) =>
  Effect.gen(function* () {
    const release = releases[seed % releases.length]!
    const [random, flags] = [new Random(seed, "import"), new Random(seed, "flags")]
    const rounds = Array.makeBy(roundsPerSeed, () => generate(random, flags, release))
    const issues = yield* Effect.provideContext(
      Effect.flatMap(start(release), (node) => Effect.forEach(rounds, (it) => play(node, it))),
      yield* platform
    )
    return issues.filter((issue) => issue !== undefined)
  }).pipe(Effect.scoped, Effect.orDie)

const command = (line: string) => run(`${line} --address ${address(1)}`)

const start = Effect.fnUntraced(function* (release: Release) {
  const { collection } = release.collection
  const layer = CloudNode.layer(RpcGroup.make(), {
    listen: address(1),
    drainTimeout: 0,
    collections: [release.collection]
  })
  const context = yield* Layer.build(Layer.provide(layer, Logger.layer([])))
  const { documents } = Context.get(context, Database)
  yield* Effect.ignore(documents.execute({ _tag: "CreateCollection", collection }))
  return {
    collection,
    folder: yield* newFolder,
    release,
    succeed: (line: string) => Effect.map(command(line), ({ ok, stderr }) => assert(ok, stderr)),
    add: (document: Doc) => documents.execute({ _tag: "AddDocument", collection, document }),
    remove: (filter: Fields) => documents.execute({ _tag: "DeleteDocuments", collection, filter }),
    all: Effect.map(documents.read({ collection, filter: {} }), ({ found }) =>
      found.map(({ document }): Doc => structuredClone(document))
    )
  }
})

/** Returns what is wrong. */
const play = Effect.fnUntraced(function* (
  node: Effect.Success<ReturnType<typeof start>>,
  round: Round
) {
  const { collection, release, succeed } = node
  const file = `${node.folder}/export.${round.format}`
  yield* node.remove({})
  yield* Effect.forEach(round.stored, node.add)
  if (round.migration === "before the export") yield* succeed("migrate")
  const fields = round.fields ? ` --fields ${round.fields}` : ""
  yield* succeed(`db export ${collection} --force --out ${file}${fields}`)
  if (round.migration === "after the export") yield* succeed("migrate")
  yield* node.remove({ _id: { $in: round.deleted } })
  const text = editFile(readFileSync(file, "utf8"), round)
  writeFileSync(file, text)

  const before = yield* node.all
  const flags = [
    `--on-conflict ${round.mode}`,
    ...(round.ignoresBlanks ? ["--ignore-blanks"] : []),
    ...(round.assumesCurrent ? ["--assume-current"] : [])
  ].join(" ")
  const { ok, stderr } = yield* command(`db import ${collection} ${file} ${flags}`)
  const issue = judge(release, round, { after: yield* node.all, before, ok, stderr })
  const { edits, migration } = round
  return (
    issue &&
    [`${collection}, ${flags}, migrated ${migration}: ${issue}`, toLine(edits), text, stderr].join(
      "\n"
    )
  )
})

const toLine = (value: unknown) => JSON.stringify(value)

const judge = (
  release: Release,
  round: Round,
  outcome: { before: Array<Doc>; after: Array<Doc>; ok: boolean; stderr: string }
) => {
  const { after, before, ok, stderr } = outcome
  const duty = dutyOf(release, round)
  if (!ok) {
    if (!isDeepStrictEqual(after, before)) return "a refused import has written"
    if (!/^error: line \d+/m.test(stderr)) return "the error has no line"
    return duty === "accept" ? "a valid import is refused" : undefined
  }
  if (duty === "refuse") return "an invalid import is accepted"
  for (const expected of expectedOf(release, round)) {
    const actual = read(release, after.find(({ _id }) => _id === expected._id) ?? {})
    for (const name of Object.keys({ ...expected, ...actual })) {
      if (!isDeepStrictEqual(actual[name], expected[name]))
        return `${name} of ${expected._id} is ${toLine(actual[name])} instead of ${toLine(expected[name])}`
    }
  }
  return undefined
}
