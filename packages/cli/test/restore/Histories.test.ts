import { assert, it } from "@effect/vitest"
import { empty } from "@distri/store/state/State"
import * as Effect from "effect/Effect"
import { globSync, rmSync } from "node:fs"
import { chainId, collection } from "../../../features/src/backup/storageRecords.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import { commands } from "../inProcess.ts"
import { archiveWriter } from "./archiveWriter.ts"

const { error, succeed } = commands()

it.live("[CB27] a restore does not name a history that it contains", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    let state = empty
    for (const [at, cloud] of ["old", "new"].entries()) {
      const chain = archiveWriter(folder, cloud, at + 1, state)
      chain.ship()
      chain.write(`1${at}:00`, { _tag: "CreateCollection", collection: cloud })
      chain.backUp()
      chain.ship()
      state = chain.states.get(at + 1)!
    }
    assert.notInclude((yield* succeed(`restore ${folder} --check`)).stderr, "another history")
  })
)

it.live("[CB29] [SO12] a restore passes a dead chain, and warns of a storage without a mark", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    const live = archiveWriter(folder, "a", 1, empty)
    live.write("10:00")
    live.backUp()
    for (const clock of ["10:01", "10:02", "10:03"]) live.write(clock)
    live.ship()
    const dead = archiveWriter(folder, "a", 2, live.states.get(2)!)
    dead.ship()
    dead.backUp()
    const notes = (flags: string) =>
      Effect.map(succeed(`restore ${folder} --check${flags}`), ({ stderr }) => stderr)
    assert.include(yield* notes(""), "taking version 4,")
    assert.include(yield* notes(" --at 2020-01-01T10:02Z"), "taking version 3,")
    assert.notMatch((yield* succeed(`restore ${folder}`)).stdout, /gap|abandoned/)
    assert.notInclude(yield* notes(""), "incomplete copy")
    rmSync(`${folder}/marks`, { recursive: true })
    assert.include(yield* notes(""), "incomplete copy")
  })
)

it.live("[CB8] a copy that lacks empty files or its log is not restored short in silence", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    const remove = (pattern: string) =>
      globSync(`${folder}/${pattern}`).forEach((path) => rmSync(path, { recursive: true }))
    const notes = Effect.map(succeed(`restore ${folder} --check`), ({ stderr }) => stderr)
    const chain = archiveWriter(folder, "a", 1, empty)
    for (const name of ["a", collection, "z"])
      chain.write("09:00", { _tag: "CreateCollection", collection: name })
    chain.backUp()
    remove("log")
    assert.notInclude(yield* notes, "incomplete copy")

    chain.write("10:00", { _tag: "AddDocument", collection, document: { _id: chainId } })
    chain.backUp()
    for (const clock of ["10:01", "11:00", "13:00"]) {
      chain.write(clock)
      chain.ship()
    }
    for (const pattern of ["log/*[13579].hour", "log/*.hour", "log/*.scheduled"]) {
      remove(pattern)
      assert.include(yield* notes, "taking version 7,")
    }
    remove("log")
    assert.include(yield* notes, "nothing in its folder log")
    remove("backups/*.verified")
    assert.include(yield* error(`restore ${folder} --check`), "copy the empty files too")
  })
)

it.live.each([
  ["a disk snapshot", "old", "abandoned", "old.1"],
  ["a restore", "new", "replaced", "old"]
] as const)(
  "[CB27] a restore names the history that %s has left behind",
  ([, cloud, status, history]) =>
    Effect.gen(function* () {
      const folder = yield* newFolder
      const first = archiveWriter(folder, "old", 1, empty)
      for (const clock of ["10:00", "10:01", "10:02"]) first.write(clock)
      first.ship()
      const backup = first.backUp().slice(folder.length)
      const second = archiveWriter(folder, cloud, 2, first.states.get(1)!)
      second.write("12:00")
      second.backUp()
      second.write("12:01")
      second.ship()
      const notes = (flags: string) =>
        Effect.map(succeed(`restore ${folder} --check${flags}`), ({ stderr }) => stderr)
      for (const flags of ["", " --at 2020-01-01T12:00Z"])
        assert.include(yield* notes(flags), `restore the storage with --history ${history}`)
      assert.include(yield* notes(` --history ${history}`), "another history (current)")
      assert.include((yield* succeed(`restore ${folder}`)).stdout, `${history} (${status})`)
      rmSync(`${folder}/log`, { recursive: true })
      assert.include(yield* notes(""), `restore STORAGE${backup}`)
    })
)
