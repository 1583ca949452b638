import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Collection } from "@distri/core"
import { Load } from "@distri/rpc/base/Load"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { Base, startClient, startNode } from "../../harness/cloud.ts"
import { skipOrFail } from "../../harness/missingProgram.ts"
import { PostgresEngine } from "../src/index.ts"
import { simulated } from "../../harness/simulated.ts"
import * as Pruner from "../src/pruner.ts"
import { kinds } from "../src/sql/prune.ts"
import * as Server from "../src/server/server.ts"
import type { Send } from "../src/sql/statements.ts"
import * as Postgres from "../../harness/postgres/Postgres.ts"
import { long } from "../../harness/tags.ts"

const document = Schema.Struct({ _id: Schema.String, n: Schema.Int })
const indexes = [{ name: "n", keys: ["n"] }] as const
class Notes extends Collection.make("notes", { document, indexes }) {}
class Drafts extends Collection.make("drafts", { document, indexes }) {}

const numbered = (length: number) => Array.from({ length }, (_, n) => ({ _id: `${n}`, n }))

/** A node and its client, for the time of `use`. */
const withCloud = <A, E, R>(
  url: string,
  use: (client: Effect.Success<ReturnType<typeof startClient>>) => Effect.Effect<A, E, R>
) =>
  startNode(1, [], { engine: Layer.orDie(PostgresEngine.layer({ url })), drainTimeout: 0 }).pipe(
    Effect.andThen(startClient([1])),
    Effect.flatMap(use),
    Effect.scoped,
    Effect.provide(Base)
  )

const withServer = (
  name: string,
  test: (postgres: Postgres.Postgres) => Effect.fn.Return<void, unknown, any>
) =>
  Postgres.installed === undefined
    ? it(name, (context) => skipOrFail(context, Postgres.notInstalled))
    : it.live(
        name,
        () =>
          Effect.flatMap(Postgres.start(), (postgres) => Effect.gen(() => test(postgres))) as never
      )

long(withServer)(
  "[PG5] a resume token outlives all nodes, until its changes are pruned",
  function* ({ url }) {
    const token = yield* withCloud(
      url,
      Effect.fnUntraced(function* ({ collection }) {
        yield* Effect.all([collection(Notes).create, collection(Drafts).create])
        const [ready] = yield* Stream.runCollect(Stream.take(collection(Notes).watch(), 1))
        yield* collection(Notes).addAll(numbered(1200))
        yield* collection(Drafts).addAll(numbered(10))
        // One entry has more changes than one reply, and than one load.
        yield* collection(Notes).updateAll({}, { inc: { n: 1 } })
        return (ready as unknown as { readonly token: never }).token
      })
    )
    const watch = (client: Effect.Success<ReturnType<typeof startClient>>) =>
      client.collection(Notes).watch({ from: token }).pipe(Stream.take(2401), Stream.runCollect)

    const events = yield* withCloud(url, (client) =>
      Effect.andThen(client.collection(Notes).delete("7"), watch(client))
    )
    const seen = events.map((event) => ("cause" in event ? `${event.cause} ${event.id}` : ""))
    const ids = numbered(1200).map(({ _id }) => _id)
    assert.sameMembers(
      seen.slice(0, 1200),
      ids.map((id) => `added ${id}`)
    )
    assert.deepEqual(seen.slice(1200), [
      ...ids.toSorted().map((id) => `updated ${id}`),
      "deleted 7"
    ])

    yield* prune(yield* Server.open({ url }, "distri"), -1000)
    assert.equal((yield* Effect.flip(withCloud(url, watch)))._tag, "ResumeExpired")
  }
)

long(withServer)(
  "[PG6] the leader deletes what is old or dropped, and nothing else",
  function* ({ sql, url }) {
    const server = yield* Server.open({ url }, "distri")
    const tables = [
      "stored",
      "entries",
      "changes",
      "catalog",
      "dropped",
      "sessions",
      "results",
      "keys"
    ]
    const counts = tables.map((table) => `(select count(*)::int from distri.${table}) as ${table}`)
    const sizes = Effect.map(sql(`select ${counts}`), ([row]) => row!)

    yield* withCloud(
      url,
      Effect.fnUntraced(function* ({ collection, documents }) {
        const [notes, drafts] = [collection(Notes), collection(Drafts)]
        yield* Effect.all([notes.create, drafts.create])
        yield* Effect.all([notes.addAll(numbered(5)), drafts.addAll(numbered(2500))])
        for (const idempotencyKey of ["old", "new"])
          yield* notes.update("1", { inc: { n: 10 } }, { idempotencyKey })
        yield* documents.execute({ _tag: "DeleteCollection", collection: "drafts" })
        const before = yield* sizes
        yield* prune(server, 60_000)
        assert.deepEqual(yield* sizes, before)

        yield* sql("update distri.keys set time_ms = 0 where position('old' in name) > 0")
        // Each commit now takes a step of its own, and the old keys take two.
        yield* sql(
          "update distri.commits set changed = changed - 1e7 * ((select max(version) from distri.commits) - version)"
        )
        yield* sql(`insert into distri.keys (name, version, time_ms, fingerprint, result)
          select int4send(n), 0, 0, 0, '' from generate_series(1, 2000) n`)
        yield* prune(server, -1000)
        const left = { stored: 5, entries: 5, changes: 0, catalog: 1, dropped: 0, keys: 1 }
        assert.deepEqual(yield* sizes, { ...before, ...left })

        yield* sql("update distri.sessions set time_ms = 0")
        yield* prune(server, 60_000)
        assert.deepInclude(yield* sizes, { sessions: 0, results: 0 })
        yield* notes.update("1", { inc: { n: 10 } }, { idempotencyKey: "new" })
      })
    )

    // A node that starts finds no commit before the horizon.
    const count = yield* withCloud(url, ({ collection }) => collection(Notes).count({ n: 21 }))
    assert.equal(count, 1)
  }
)

long(withServer)("[PG7] builds an index beyond the budget of the heap", function* ({ url }) {
  const spare = { bytes: Infinity }
  const memory = { heapBytes: 16 * 1024 ** 2, spare: () => spare, collect: () => {} }
  const load = Effect.map(Load, (idle) => ({ ...idle, memory }))
  const texts = Schema.Struct({ _id: Schema.String, text: Schema.String })
  const Plain = Collection.make("texts", { document: texts })
  const Indexed = Collection.make("texts", {
    document: texts,
    indexes: [{ name: "text", keys: ["text"] }]
  })
  const long = numbered(3000).map(({ _id }) => ({ _id, text: _id.padEnd(900, "x") }))

  yield* Effect.gen(function* () {
    const engine = Layer.orDie(PostgresEngine.layer({ url }))
    yield* Effect.provideServiceEffect(startNode(1, [], { engine, drainTimeout: 0 }), Load, load)
    const { collection } = yield* startClient([1])
    yield* collection(Plain).create
    for (let from = 0; from < long.length; from += 50)
      yield* collection(Plain).addAll(long.slice(from, from + 50))
    yield* collection(Indexed).create
    const filter = { text: long[7]!.text }
    assert.equal((yield* collection(Indexed).explain({ filter })).index, "text")
  }).pipe(Effect.scoped, Effect.provide(Base))
})

simulated("[PG74] a kind of pruning that fails, or never ends, holds up no other", () =>
  Effect.gen(function* () {
    const turns: Array<unknown> = []
    const send: Send = ([, statement]) => {
      const [kind] = statement!.params!
      if (kind !== turns.at(-1)) turns.push(kind)
      const isLeft = kind === "history" && !turns.includes("sessions")
      return kind === "dropped"
        ? Effect.fail(Server.unavailable)
        : Effect.delay(Effect.succeed([[], [{ prune_2: isLeft }]]), 10)
    }
    yield* Pruner.run({ reserve: Effect.succeed(send), historyMs: 1000 } as never).pipe(
      Effect.provideService(ReplicatedLog, { leads: Effect.succeed(true) } as never),
      Effect.timeoutOption(2500)
    )
    const round = ["history", "dropped", "keys", "sessions"]
    assert.deepEqual(turns, [...round, ...round, "history"])
  })
)

const prune = (server: Server.Server, historyMs: number) =>
  Effect.forEach(kinds, (kind) =>
    Effect.repeat(Pruner.step(server, kind, historyMs), { while: (isLeft) => isLeft })
  )
