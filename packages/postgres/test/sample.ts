/**
 * The commands that make a database with one of everything, and the means to apply them to both engines. The dumps in
 * `format/` hold the result of `commands`, so those must stay as they are.
 */
import * as Backup from "@distri/features/backup/Backup"
import { applyBatch } from "@distri/store/apply/apply"
import type { Command, Operation, Sender } from "@distri/store/command/Command"
import { fingerprint } from "@distri/store/command/validate"
import { digest } from "@distri/store/state/Digest"
import * as State from "@distri/store/state/State"
import { date } from "@distri/store/value/Compare"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import type { Document, Fields } from "@distri/store/value/Value"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as PostgresBackup from "../src/backup.ts"
import * as Engine from "../src/engine.ts"
import * as Server from "../src/server/server.ts"

/** The log time of every command. */
export const timeMs = Date.UTC(2026, 11, 1)

export const command = (operation: Operation, sender: Sender = { _tag: "System" }): Command => ({
  language: 3,
  sender,
  operation
})

export const add = (collection: string, document: Document) =>
  ({ _tag: "AddDocument", collection, document }) as const

export const underKey = (key: string, operation: Operation) =>
  command(operation, { _tag: "Key", owner: "ann", key, fingerprint: fingerprint(operation) })

export const inSession = (seq: number, ack: number, operation: Operation) =>
  command(operation, { _tag: "Session", session: "s1", seq, ack })

export const visit = {
  _tag: "UpdateDocument",
  collection: "users",
  id: "ann",
  inc: { visits: 1 }
} as const

export const mutations = (...keys: ReadonlyArray<string>) =>
  command({
    _tag: "CommitMutations",
    mutations: keys.map((key) => ({
      key: JSON.stringify([key]),
      seq: 0,
      fingerprint: 7,
      batch: { _tag: "Batch", operations: [visit] },
      outcome: `success "${key}\u0000"`
    }))
  })

const index = (name: string, unique = false) => ({ name, keys: [name], unique })

const values = {
  text: "Zoë 😀 \uffff \\u0000",
  numbers: [0, -1.5, 1e21, 5e-324, Number.MAX_SAFE_INTEGER],
  flags: [true, false, null],
  at: date(-1),
  bytes: new Uint8Array([0, 255, 1]),
  nested: { b: [[], {}], a: { 10: 1, 9: 2 } }
}

export const commands: ReadonlyArray<Command> = [
  command({ _tag: "OpenSession", session: "s1", owner: "ann" }),
  command({ _tag: "OpenSession", session: "s2", owner: "bob" }),
  command({
    _tag: "CreateCollection",
    collection: "users",
    indexes: [index("name", true), index("tags")],
    expires: "until",
    documentsMax: 100
  }),
  ...["empty", "dropped", "building", "failed"].map((collection) =>
    command({ _tag: "CreateCollection", collection })
  ),
  inSession(
    1,
    0,
    add("users", { _id: "ann", name: "Ann", tags: ["a", "b"], visits: 0, ...values })
  ),
  inSession(2, 1, add("users", { _id: "nul\u0000", name: "a\u0000b", "field\u0000": 1 })),
  inSession(3, 1, { ...visit, returning: "after" }),
  // In UTF-16 the first of these ids sorts before the second, and in UTF-8 after it.
  command(add("users", { _id: "😀", name: "long".repeat(600), until: date(Date.UTC(2200, 0)) })),
  command(add("users", { _id: "\uffff", name: `${"long".repeat(600)}er` })),
  command(add("users", { _id: "gone" })),
  command({ _tag: "DeleteDocument", collection: "users", id: "gone" }),
  underKey("visit", visit),
  underKey("refused", add("users", { _id: "other", name: "Ann" })),
  mutations("z", "a"),
  command(add("dropped", { _id: "1" })),
  command({ _tag: "DeleteCollection", collection: "dropped" }),
  ...["building", "failed"].flatMap((collection) => [
    ...[1, 2, 3].map((n) =>
      command(add(collection, { _id: `${n}`, n: [n, collection === "failed" ? 0 : -n] }))
    ),
    command({ _tag: "CreateIndex", collection, index: index("n", true), background: true }),
    command({ _tag: "ContinueBuild", collection, limit: collection === "failed" ? 9 : 2 })
  ]),
  command(add("building", { _id: "4", n: 4 }))
]

/** Applies the commands in the embedded store. */
export const applyAll = (
  all: ReadonlyArray<Command>,
  from: State.State = { ...State.empty, language: 3 },
  nowMs = timeMs
) =>
  applyBatch(
    from,
    all.map((each, at) => ({
      index: (from.index + at + 1) as LogIndex,
      time: nowMs as LogTime,
      command: each
    }))
  )

/** The engine on a schema, without a node: nothing expires, is built or is pruned by itself. */
export const open = Effect.fnUntraced(function* (url: string, schema: string, nowMs = timeMs) {
  const server = yield* Server.open({ url, schema }, "shop")
  const engine = yield* Engine.make(server, { timeMs: () => nowMs })
  const commit = (all: ReadonlyArray<Command>) =>
    Effect.forEach(all, (each) =>
      engine.commit([{ command: each }]).pipe(
        Effect.repeat({ until: (done) => done.length > 0 }),
        Effect.map(([done]) => done!.result)
      )
    )
  const bytes = PostgresBackup.take(server)
  return { server, follower: engine.follower, bytes, commit, backup: Backup.read(bytes) }
})

const byFilter = (collection: string, filter: Fields) =>
  command({ _tag: "UpdateDocuments", collection, filter, inc: { found: 1 }, returning: "before" })

/** They repeat earlier ones, and use each index and the running build. */
const laterCommands = [
  inSession(3, 1, visit),
  inSession(1, 0, visit),
  inSession(4, 3, visit),
  underKey("visit", visit),
  underKey("refused", visit),
  mutations("a", "new"),
  byFilter("users", { tags: "b" }),
  byFilter("users", { name: { $gt: "a" } }),
  byFilter("users", { _id: { $gt: "nul" } }),
  command(add("users", { _id: "twin", name: `${"long".repeat(600)}er` })),
  command({ _tag: "ExpireDocuments" }),
  command({ _tag: "DeleteDocument", collection: "users", id: "nul\u0000", returning: "before" }),
  command({ _tag: "ContinueBuild", collection: "building", limit: 9 }),
  byFilter("building", { n: { $in: [-1, 3, 4] } }),
  command({ _tag: "CreateCollection", collection: "new", indexes: [index("n")] }),
  command(add("new", { _id: "1", n: 1 }))
]

/** The schema holds `stored`, the result of `commands`, and goes on like the embedded store. */
export const assertContinues = Effect.fnUntraced(function* (
  url: string,
  schema: string,
  stored: State.State
) {
  const laterMs = Date.UTC(2201, 0)
  const { backup, commit, follower } = yield* open(url, schema, laterMs)
  const { index, time } = follower.state()
  const state = follower.gaps.at(-1)?.after === stored.index ? { ...stored, index, time } : stored
  assert.strictEqual((yield* backup).digest, digest(state))
  const expected = applyAll(laterCommands, state, laterMs)
  assert.deepStrictEqual(
    yield* commit(laterCommands),
    expected.applied.map(({ result }) => result)
  )
  assert.strictEqual((yield* backup).digest, digest(expected.state))
})
