import { Database } from "@distri/core"
import { assert } from "@effect/vitest"
import { Array, Effect, Exit, Scope } from "effect"
import { simulated } from "../../harness/simulated.ts"
import * as GroupCommit from "../src/storage/groupCommit.ts"
import { makeCloud, written } from "./runners.ts"

const add = (_id: string) => ({
  checks: [],
  operations: [{ _tag: "AddDocument", collection: "notes", document: { _id, text: _id } } as const],
  length: 0
})

simulated("[WF1] writes share entries, and one that is refused fails alone", () =>
  Effect.gen(function* () {
    const { run } = yield* makeCloud()
    const scope = yield* Effect.scope
    const commit = yield* run(Scope.provide(GroupCommit.make, scope))
    const version = run(Database.use((database) => database.version))
    const commitAll = (ids: ReadonlyArray<string>) =>
      Effect.forEach(ids, (id) => Effect.map(Effect.exit(commit(add(id))), Exit.isSuccess), {
        concurrency: 999
      })
    const before = yield* version
    assert.notInclude(yield* commitAll(Array.makeBy(250, String)), false)
    assert.isBelow((yield* version) - before, 10)
    assert.deepEqual(yield* commitAll(["a", "b", "c", "7", "d"]), [true, true, true, false, true])
    assert.lengthOf(yield* run(written), 254)
  })
)
