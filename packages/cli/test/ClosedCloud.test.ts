/** The command line on a closed cloud: the operator gets in, and a client is told that it does not. */
import { Collection } from "@distri/core"
import * as KeyFile from "@distri/node/KeyFile"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import { cloudKeyOf, newSecret } from "../../harness/peer/cloud.ts"
import { long } from "../../harness/tags.ts"
import { Environment } from "../../node/src/machine.ts"
import { startNode } from "./inProcess.ts"

class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}

const withKey = (DISTRI_KEY: string | undefined) =>
  Effect.provideService(Environment, {
    DISTRI_KEY,
    DISTRI_SECRET: "s".repeat(32),
    DISTRI_DATA: ":memory:"
  })

const useAll = Effect.fnUntraced(function* () {
  const node = yield* startNode({ collections: [Notes], database: "nodes" })
  const backup = join(yield* newFolder, "backup")
  yield* node.succeed(`db add notes {"_id":"a"}`)
  assert.match(yield* node.text("db ls"), /notes +1/)
  yield* node.succeed(`backup ${backup}`)
  yield* node.succeed("db delete notes a")
  yield* node.succeed(`restore ${backup} --all --drop`)
  assert.equal(yield* node.text("db find notes"), '{"_id":"a"}')
  yield* node.succeed("consumers")
  // It is admitted, and learns that no node runs jobs.
  assert.include(yield* node.error("queues"), "ClusterDistri")
  return { ...node, backup }
})

long(it.live)(
  "[AC11] the operator uses the database of a closed cloud, and a client key is refused",
  () =>
    Effect.gen(function* () {
      const secret = newSecret()
      const { backup, error } = yield* withKey(secret)(useAll())
      const asClient = withKey(yield* KeyFile.makeClient("web", yield* cloudKeyOf(secret)))
      for (const line of [
        "db ls",
        "db find notes",
        "db find nootes",
        "db add notes {}",
        "queues",
        "consumers",
        "engine move --dry-run"
      ])
        assert.include(yield* asClient(error(line)), "cloud key", line)
      assert.include(yield* asClient(error("workflows")), "DISTRI_KEY must name it")
      const refusal = yield* asClient(error(`restore ${backup} --all --drop`))
      assert.match(refusal, /names a client's key.*set it to the cloud key/)
    })
)

it.live("[AC11] in a cloud without a key, the command line is the operator", () =>
  withKey(undefined)(useAll())
)
