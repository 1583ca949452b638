/** Pins what language 3 stores: its commands, and a snapshot with builds and outcomes. Never change a hash. */
import { assert, it } from "@effect/vitest"
import { createHash } from "node:crypto"
import * as CommandCodec from "../../src/command/CommandCodec.ts"
import { digest } from "../../src/state/Digest.ts"
import { add, batch, create, date, Node, type Op, system, update } from "../model/node.ts"
import { bytesOf, restored } from "./states.ts"

const hashOf = (bytes: Uint8Array) => createHash("sha256").update(bytes).digest("hex").slice(0, 16)

const index = { name: "tags", keys: ["tags"], unique: true }
const mutation = (key: string, seq: number, operation: Op) => ({
  key,
  seq,
  fingerprint: 7,
  batch: batch(operation),
  outcome: "success null"
})

const log: ReadonlyArray<Op> = [
  { _tag: "SetLanguage", language: 3 },
  batch(create(), create({ collection: "b" })),
  batch(add("1", { tags: [1, 2], at: date(50) }), add("2", { tags: 3 }), add("3")),
  { _tag: "AlterCollection", collection: "a", indexes: [index], expires: "at", background: true },
  { _tag: "CreateIndex", collection: "b", index, background: true },
  { _tag: "ContinueBuild", collection: "a", limit: 1 },
  { _tag: "AbortBuild", collection: "b", build: 5, issue: "no room" },
  {
    _tag: "CommitMutations",
    mutations: [
      mutation("slot ", 9, update("1", { inc: { n: 1 } })),
      mutation('["k"]', 0, add("4"))
    ]
  }
]

it("[ST18] the commands and the snapshot of language 3 keep their bytes", () => {
  const node = new Node()
  const commands = log.map((operation, at) => {
    const entry = node.entry(operation, system, at === 0 ? 1 : 3)
    assert.include(node.apply(entry).result, { _tag: "Written" })
    return CommandCodec.encode(entry.command!)
  })
  const snapshot = bytesOf(node.state)
  assert.deepStrictEqual(
    restored(snapshot).builds.map(({ _tag }) => _tag),
    ["Running", "Failed"]
  )
  assert.deepStrictEqual(
    [hashOf(Buffer.concat(commands)), hashOf(snapshot), digest(node.state)],
    ["95334b6a7a77ff4d", "845f6fad667dfb8d", "a5bbb945f1dc2"]
  )
})
