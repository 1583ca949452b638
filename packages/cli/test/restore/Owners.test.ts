// @module-tag long
import { Collection } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

class Members extends Collection.make("auth-member", {
  document: Schema.Struct({
    _id: Schema.String,
    organizationId: Schema.String,
    role: Schema.String
  })
}) {}

it.live("[AC45] a partial restore does not remove an organisation's last owner", () =>
  Effect.gen(function* () {
    const { error, succeed } = yield* startNode({ collections: [Members] })
    const file = `${yield* newFolder}/a.backup`
    const setRole = (id: string, role: string) =>
      succeed(`db update auth-member ${id} {"organizationId":"o","role":"${role}"} --upsert`)
    yield* Effect.all([setRole("bo", "member"), succeed(`backup ${file}`), setRole("bo", "owner")])
    const restore = `restore ${file} --collection auth-member --restore-access`
    const refuses = (flags: string) =>
      Effect.map(error(`${restore} ${flags}`), (text) => assert.include(text, "but no owner"))

    yield* Effect.forEach(['--filter {"_id":"bo"} --yes', "--on-conflict replace"], refuses)
    yield* succeed(`${restore} --on-conflict keep`)
    yield* setRole("ada", "owner")
    yield* Effect.forEach(["--filter {} --drop --yes", "--drop"], refuses)
    yield* succeed(`${restore} --filter {} --yes`)
  })
)
