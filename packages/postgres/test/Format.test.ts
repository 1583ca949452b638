/** Every release opens the dump of every format. `format/make.ts` writes that of a new one. */
// @module-tag long
import * as State from "@distri/store/state/State"
import type { Change, Dropped } from "@distri/store/watch/Change"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Feed from "../src/feed.ts"
import type { Head } from "../src/follower.ts"
import { format as latest } from "../src/sql/tables.ts"
import { dump, load } from "./format/dump.ts"
import type { Postgres } from "../../harness/postgres/Postgres.ts"
import * as Sample from "./sample.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"

const test = withSharedServer()

/** All dumps have the same schema, so each gets a database. Returns its URL. */
const newDatabase = ({ sql, url }: Postgres, name: string) =>
  Effect.as(sql(`create database ${name}`), url.replace(/\w+$/, name))

const contentOf = (change: Change | Dropped) => {
  const { after, before, collection, id, index, kind, op, uid } = change as Change
  return [index, op, collection, uid, id, kind, before?.rev, before?.document, after?.document]
}

for (let format = 1; format <= latest; format += 1)
  test(`[PG26] the tables of format ${format} are read, written and deduplicated against`, function* (postgres) {
    const url = yield* newDatabase(postgres, `format_${format}`)
    yield* load(url, format)
    const { applied, state } = Sample.applyAll(Sample.commands)
    const { server } = yield* Sample.open(url, "shop")
    const rows = yield* server.query(Feed.statement(server, { version: 0, stamp: "" } as Head, 1e6))
    assert.deepStrictEqual(
      Feed.toUpdate(rows, State.empty)!.changes!.map(contentOf),
      applied.flatMap(({ changes }) => changes.map(contentOf))
    )
    yield* Sample.assertContinues(url, "shop", state)
  })

test("[PG26] new tables and functions are those of the latest dump", function* (postgres) {
  const [loaded, created] = yield* Effect.forEach(["loaded", "created"], (name) =>
    newDatabase(postgres, name)
  )
  yield* load(loaded!, latest)
  yield* Sample.open(created!, "shop")
  assert.strictEqual(
    yield* dump(created!, "--schema-only"),
    yield* dump(loaded!, "--schema-only"),
    `the tables or functions have changed. If format ${latest} is released, raise it (see sql/tables.ts). Then run: pnpm exec node packages/postgres/test/format/make.ts`
  )
})
