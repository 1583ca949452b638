import * as Backup from "@distri/features/backup/Backup"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import { digest } from "@distri/store/state/Digest"
import * as State from "@distri/store/state/State"
import { assert } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { PostgresBackup } from "../src/index.ts"
import * as Sample from "./sample.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { long } from "../../harness/tags.ts"

const header = { cluster: "shop", term: 0, members: [] }
const sample = Sample.applyAll(Sample.commands).state
const encode = (state: State.State) =>
  Stream.suspend(() => Stream.fromIterable(Snapshot.encode(state, header), { chunkSize: 1 }))
const failureOf = <A, R>(effect: Effect.Effect<A, Error, R>) =>
  Effect.map(Effect.flip(effect), ({ message }) => message)

const test = withSharedServer()

long(test)(
  "[PG20] a backup has the embedded store's state, with builds, sessions and keys",
  function* ({ url }) {
    const { backup, bytes, commit } = yield* Sample.open(url, "whole")
    yield* commit(Sample.commands)
    const sample = Sample.applyAll(Sample.commands).state
    assert.deepStrictEqual(
      sample.builds.map(({ _tag }) => _tag),
      ["Running", "Failed"]
    )
    assert.deepStrictEqual([sample.sessions.size, sample.keys.size], [2, 4])

    const read = yield* backup
    assert.deepStrictEqual(
      yield* Stream.runCollect(read.bytes),
      Array.from(Snapshot.encode(sample, header))
    )
    const verifier = Snapshot.makeVerifier()
    yield* Stream.runForEach(bytes, (chunk) => Effect.sync(() => verifier.push(chunk)))
    assert.deepInclude(verifier.finish(), { isComplete: true, digest: digest(sample) })
  }
)

long(test)(
  "[PG20] a backup of many pages is of one version, while writes go on",
  function* ({ url }) {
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
    assert.strictEqual(
      (yield* Backup.verify(whileWriting)).digest,
      digest(Sample.applyAll(before).state)
    )
    assert.isAbove(sizes.length, 10)
  }
)

test("[PG21] rows that were written by SQL fail a backup, which names them", function* ({
  sql,
  url
}) {
  const { backup, commit } = yield* Sample.open(url, "damaged")
  yield* commit(Sample.commands)
  const failure = failureOf(backup)
  yield* sql(`update damaged.stored set document = document || '{"x":1}' where id = '4'`)
  assert.include(yield* failure, 'the document "4" of "building" was changed')
  yield* sql("delete from damaged.stored where id = '4'")
  assert.include(yield* failure, 'the documents of "building" do not add up')
})

long(test)(
  "[PG22] a copy has all but the sessions, and goes on like its source",
  function* ({ url }) {
    const summary = yield* PostgresBackup.restore({ url, schema: "first" }, encode(sample))
    assert.deepInclude(summary, { cluster: "shop", version: sample.index, digest: digest(sample) })
    // In this backup, the builds come before the documents.
    yield* PostgresBackup.restore(
      { url, schema: "second" },
      PostgresBackup.take({ url, schema: "first" })
    )
    for (const schema of ["first", "second"])
      yield* Sample.assertContinues(url, schema, { ...sample, sessions: State.empty.sessions })
  }
)

test("[PG22] a copy of an empty database of language 1 has language 3", function* ({ url }) {
  yield* PostgresBackup.restore({ url, schema: "blank" }, encode(State.empty))
  const { backup, commit } = yield* Sample.open(url, "blank")
  yield* commit(Sample.commands)
  assert.strictEqual((yield* backup).digest, digest(sample))
})

long(test)(
  "[PG23] nodes refuse a copy that is running, interrupted or failed, and it can be repeated",
  function* ({ url }) {
    const copy = <E>(bytes: Stream.Stream<Uint8Array, E>) =>
      PostgresBackup.restore({ url, schema: "again" }, bytes)
    const isRefused = Effect.map(failureOf(Sample.open(url, "again")), (message) =>
      assert.include(message, 'or run "distri engine copy" again')
    )
    const withoutFooter = Stream.take(encode(sample), 2)
    const isWaiting = yield* Deferred.make<void>()
    const stall = Stream.fromEffect(
      Effect.andThen(Deferred.succeed(isWaiting, undefined), Effect.never)
    )
    const running = yield* Effect.forkChild(copy(Stream.concat(withoutFooter, stall)))
    yield* Deferred.await(isWaiting)
    yield* isRefused
    yield* Fiber.interrupt(running)
    yield* isRefused
    assert.include(yield* failureOf(copy(withoutFooter)), "ends before its footer")
    yield* isRefused

    yield* copy(encode(sample))
    assert.include(
      yield* failureOf(copy(encode(State.empty))),
      "already has tables, so nothing was copied"
    )
    assert.strictEqual((yield* (yield* Sample.open(url, "again")).backup).version, sample.index)
  }
)

long(test)(
  "[PG22] a copy fails if the server has not stored what it was given",
  function* ({ sql, url }) {
    // An event trigger gives a table of the copy a rule that loses its rows.
    yield* sql(`create function lose() returns event_trigger language plpgsql as $$ declare t text; begin
    for t in select object_identity from pg_event_trigger_ddl_commands()
      where object_type = 'table' and object_identity ~ '^no_(\\w+)\\.\\1$'
    loop execute format('create rule lose as on insert to %s do instead nothing', t); end loop; end $$`)
    yield* sql(
      "create event trigger lose on ddl_command_end when tag in ('CREATE TABLE') execute function lose()"
    )
    const losses = {
      stored: "digest",
      entries: "an index lacks entries",
      keys: "it has the digest"
    }
    for (const [table, issue] of Object.entries(losses))
      assert.include(
        yield* failureOf(PostgresBackup.restore({ url, schema: `no_${table}` }, encode(sample))),
        issue
      )
  }
)
