/** A database whose log begins in an earlier language, and the gate of a language that only some nodes have. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schedule from "effect/Schedule"
import * as Hold from "@distri/store/apply/hold"
import type { Operation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Language from "@distri/store/command/Language"
import * as State from "@distri/store/state/State"
import * as LanguageGate from "@distri/database/node/writes/languageGate"
import { OtherNodes } from "@distri/database/node/replica/otherNodes"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { simulated } from "../../../harness/simulated.ts"
import { writer } from "./nodes.ts"

const create = { _tag: "CreateCollection", collection: "a" } as const
const add = (_id: string, fields = {}) =>
  ({ _tag: "AddDocument", collection: "a", document: { _id, ...fields } }) as const

/** Starts a database over the entries that an earlier release has logged in language 3. */
const startAfter = Effect.fnUntraced(function* (
  operations: ReadonlyArray<Operation>,
  options: Parameters<typeof writer>[0] = {}
) {
  const { database, log } = yield* writer(options)
  const all = [{ _tag: "SetLanguage", language: 3 } as const, ...operations]
  for (const [at, operation] of all.entries()) {
    const language = Language.of(operation)
    const data = CommandCodec.encode({ language, sender: { _tag: "System" }, operation })
    yield* log.append(data, { id: `${at}` })
  }
  yield* database.barrier
  return { ...database, state: database.host!.current }
})

simulated("[WR14] writes that come first together enable the floor once, and reads do not", () =>
  Effect.gen(function* () {
    const { documents, state } = yield* startAfter([create])
    yield* documents.count("a")
    const { index, language } = state()
    const write = (id: string) => documents.execute(add(id), { idempotencyKey: id })
    yield* Effect.forEach(["x", "y", "z"], write, { concurrency: "unbounded" })
    assert.deepEqual([language, state().language, state().index - index], [3, Language.floor, 4])
  }).pipe(Effect.scoped)
)

simulated("[WR14] a full database enables the floor, and can then be freed", () =>
  Effect.gen(function* () {
    const { documents, state } = yield* startAfter([create, add("x")], { maxDocuments: 1 })
    assert.equal((yield* Effect.flip(documents.execute(add("y"))))._tag, "DatabaseFull")
    yield* documents.execute({ _tag: "DeleteDocument", collection: "a", id: "x" })
    yield* documents.execute(add("y"))
    assert.equal(state().language, Language.floor)
  }).pipe(Effect.scoped)
)

simulated("[WR14] a hold that began in an earlier language holds writes, and can be ended", () =>
  Effect.gen(function* () {
    const { collection, id } = Hold
    const { documents, state } = yield* startAfter([
      create,
      { _tag: "CreateCollection", collection },
      { _tag: "AddDocument", collection, document: { _id: id, isSealed: true } }
    ])
    const held = yield* Effect.flip(documents.execute(add("x"), { timeout: "1 second" }))
    assert.deepEqual([held._tag, state().language], ["Unavailable", 3])
    yield* documents.execute({ _tag: "DeleteCollection", collection })
    yield* documents.execute(add("x"))
    assert.equal(state().language, Language.floor)
  }).pipe(Effect.scoped)
)

simulated("[WR14] [ST23] a build that began in an earlier language ends in the floor", () =>
  Effect.gen(function* () {
    const index = { name: "p", keys: ["p"], unique: true }
    const { documents } = yield* startAfter([
      create,
      ...Array.from({ length: 40 }, (_, at) => add(`${at}`, { p: [] })),
      { _tag: "CreateIndex", collection: "a", index, background: true }
    ])
    const builds = yield* Effect.repeat(documents.builds(), {
      schedule: Schedule.spaced(100),
      until: (all) => all.every(({ failure }) => failure !== undefined)
    })
    assert.deepEqual([builds, (yield* documents.describe("a")).indexes], [[], [index]])
  }).pipe(Effect.scoped)
)

const later = Language.floor + 1

/** Sends one write of the floor and one of a later language through the gate. */
const writeBeside = Effect.fnUntraced(function* (outdated: ReadonlyArray<string>) {
  let state = State.empty
  const setLanguage = ({ language }: { language: number }) =>
    Effect.sync(() => (state = { ...state, language }))
  const replica = { current: () => state, awaitApplied: () => Effect.void }
  const { check } = yield* LanguageGate.make(setLanguage as never, replica as never).pipe(
    Effect.provideService(ReplicatedLog, { barrier: Effect.succeed(0) } as never),
    Effect.provideService(OtherNodes, { outdatedFor: () => Effect.succeed(outdated) } as never)
  )
  const proposals = [1, later].map((language) => ({ command: { language, operation: create } }))
  const batch = { kind: "request", proposals, timeout: 1000, caller: "local" } as never
  assert.isTrue(check.appliesTo(batch))
  const results = yield* check.run(batch, (passed) =>
    Effect.succeed(passed.proposals.map(() => Result.succeed("written" as never)))
  )
  return { language: state.language, results: results.map((each) => String(Result.merge(each))) }
})

simulated("[WR10] a later language is enabled by its first use, unless a node lacks it", () =>
  Effect.gen(function* () {
    assert.deepEqual(yield* writeBeside([]), { language: later, results: ["written", "written"] })
    const { language, results } = yield* writeBeside(["b is old"])
    assert.deepEqual([language, results[0]], [Language.floor, "written"])
    assert.include(results[1], `needs language ${later} on every node, but b is old`)
  })
)
