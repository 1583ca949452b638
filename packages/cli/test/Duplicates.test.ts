import * as Snapshot from "@distri/store/snapshot/Snapshot"
import * as Tree from "@distri/store/tree/Tree"
import type { Fields } from "@distri/store/value/Value"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Sample from "../../postgres/test/sample.ts"
import { Duplicates } from "../src/terminal/duplicates.ts"
import { commands } from "./inProcess.ts"

/** A backup with right checksums, whose indexes became unique without a check. */
const backupOf = (...documents: ReadonlyArray<Fields>) => {
  const indexes = ["a", "b"].map((name) => ({ name, keys: [name], unique: false }))
  const { state } = Sample.applyAll([
    Sample.command({ _tag: "CreateCollection", collection: "users", indexes }),
    ...documents.map((fields, n) => Sample.command(Sample.add("users", { _id: `${n}`, ...fields })))
  ])
  for (const index of Tree.get(state.collections, "users")!.indexes)
    Object.assign(index, { unique: true })
  return {
    stdin: Buffer.concat([...Snapshot.encode(state, { cluster: "distri", term: 0, members: [] })])
  }
}

it.live("[PG72] restore --check names two documents with one unique key", () =>
  Effect.gen(function* () {
    const { fail, succeed } = commands()
    const valid = [{ a: 1 }, { b: 1 }, { a: [2, 2] }, { a: [] }, { a: [] }]
    yield* succeed("restore - --check", backupOf(...valid))
    const { stderr } = yield* fail("restore - --check", backupOf(...valid, { b: [3, 1] }))
    assert.include(stderr, 'index "b" of "users" has one key for the documents "1" and "5"')
  })
)

const keyOf = (n: number) => `\n\0😀${String.fromCharCode(0xd800 + n)}`

it.live.each([7, 150])(
  "[PG72] keys that do not fit into memory are compared in files: %i",
  (last) =>
    Effect.gen(function* () {
      const duplicates = new Duplicates(600)
      for (let n = 0; n < 150; n += 1) {
        duplicates.add(keyOf(n), `${n}`)
        yield* duplicates.makeRoom
      }
      duplicates.add(keyOf(last), "last")
      assert.deepEqual((yield* duplicates.find)?.holders, last === 7 ? ["7", "last"] : undefined)
    }).pipe(Effect.provide(NodeFileSystem.layer))
)
