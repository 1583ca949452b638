import * as Backup from "@distri/core/database/Backup"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import { digest } from "@distri/store/state/Digest"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Sample from "./sample.ts"
import { withSharedServer } from "./sharedServer.ts"

const test = withSharedServer()

test("[PG20] a backup has the embedded store's state, with builds, sessions and keys", function* ({
  url
}) {
  const { backup, bytes, commit } = yield* Sample.open(url, "whole")
  yield* commit(Sample.commands)
  const expected = Sample.applied(Sample.commands)
  assert.deepStrictEqual(
    expected.builds.map(({ _tag }) => _tag),
    ["Running", "Failed"]
  )
  assert.deepStrictEqual([expected.sessions.size, expected.keys.size], [2, 4])

  const read = yield* backup
  assert.deepStrictEqual(
    yield* Stream.runCollect(read.bytes),
    Array.from(Snapshot.encode(expected, { cluster: "shop", term: 0, members: [] }))
  )
  const verifier = Snapshot.makeVerifier()
  yield* Stream.runForEach(bytes, (chunk) => Effect.sync(() => verifier.push(chunk)))
  assert.deepInclude(verifier.finish(), { isComplete: true, digest: digest(expected) })
})

test("[PG20] a backup of many pages is of one version, while writes go on", function* ({ url }) {
  const { bytes, commit } = yield* Sample.open(url, "pages")
  const large = "x".repeat(100_000)
  const before = [
    ...Sample.commands,
    ...Array.from({ length: 12 }, (_, n) => [
      Sample.underKey(`${n}`, Sample.add("users", { _id: `${n}`, large })),
      Sample.inSession(4 + n, 1, { ...Sample.visit, id: `${n}`, returning: "after" }),
      Sample.underKey(`found ${n}`, { ...Sample.visit, id: `${n}`, returning: "after" })
    ]).flat()
  ]
  yield* commit(before)
  const sizes: Array<number> = []
  const whileWriting = Stream.tap(bytes, ({ length }) =>
    commit([Sample.underKey(`later ${sizes.push(length)}`, Sample.visit)])
  )
  assert.strictEqual((yield* Backup.verify(whileWriting)).digest, digest(Sample.applied(before)))
  assert.isAbove(sizes.length, 10)
})

test("[PG21] rows that were written by SQL fail a backup, which names them", function* ({
  sql,
  url
}) {
  const { backup, commit } = yield* Sample.open(url, "damaged")
  yield* commit(Sample.commands)
  const failure = Effect.map(Effect.flip(backup), ({ message }) => message)
  yield* sql(`update damaged.stored set document = document || '{"x":1}' where id = '4'`)
  assert.include(yield* failure, 'the document "4" of "building" was changed')
  yield* sql("delete from damaged.stored where id = '4'")
  assert.include(yield* failure, 'the documents of "building" do not add up')
})
