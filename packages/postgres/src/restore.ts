/**
 * Fills a schema from a backup, in one SQL transaction that also creates the tables and reads them back. So a copy is
 * either whole and verified, or only the mark that `Schema.beginCopy` has left.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import * as Backup from "@distri/features/backup/Backup"
import * as Sha256 from "@distri/rpc/base/sha256"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import * as Summary from "@distri/store/snapshot/Summary"
import * as Base from "@distri/store/state/Base"
import * as Builds from "@distri/store/state/Builds"
import { digestWith } from "@distri/store/state/Digest"
import type { Build, Collection, State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { PostgresError } from "./server/PostgresOptions.ts"
import { within as readBack } from "./backup.ts"
import type { DescribedCollection } from "./sql/Described.ts"
import { documentRow, entryRow } from "./commit.ts"
import * as Pages from "./pages.ts"
import { keyRow } from "./results.ts"
import { toStored } from "./sql/rows.ts"
import type { Send } from "./sql/statements.ts"
import { overrideSql } from "./server/connection.ts"
import { copyMark } from "./server/schema.ts"
import * as Tables from "./sql/tables.ts"
import * as Write from "./sql/write.ts"

/** Of the input between two statements. */
const pieceBytes = 256 * 1024

interface Options {
  readonly source: string
  readonly onVerified: (bytes: number) => Effect.Effect<void>
}

/** Leaves the transaction open, for `commit`. */
export const fill = Effect.fnUntraced(function* <E, R>(
  send: Send,
  name: string,
  bytes: Stream.Stream<Uint8Array, E, R>,
  { onVerified, source }: Options
) {
  const schema = `"${name}"`
  const fail = (issue: string) =>
    new PostgresError({
      issue: `the copy into the schema ${name} failed, and nodes refuse it until you have copied again: ${issue}`
    })
  const orFail = <A, E2 extends Error>(effect: Effect.Effect<A, E2>) =>
    Effect.mapError(effect, ({ message }) => fail(message))
  const loader = new Loader(send, schema)

  yield* orFail(createTables(send, name))
  const verifier = Snapshot.makeVerifier(Sha256.make, loader.visitor)
  const pieces = Stream.flatMap(bytes, (chunk) => Stream.fromIterable(split(chunk)))
  const backup = yield* Backup.decode(pieces, source, verifier, orFail(loader.flush))
  yield* orFail(
    Effect.gen(function* () {
      const builds = yield* Effect.forEach(backup.state.builds, (build) =>
        loader.fill(backup.state, build)
      )
      if (digestWith({ ...backup.state, builds }, backup.results) !== backup.digest)
        return yield* new Backup.BackupError({ issue: `the digest of ${source} differs` })
      const state = {
        ...backup.state,
        builds,
        language: Math.max(backup.state.language, Tables.firstLanguage)
      }
      yield* loader.finish(state, backup.header.cluster)
      yield* send([{ sql: Tables.addEntriesKey }])

      const expected = digestWith(state, { ...backup.results, sessions: 0, sum: backup.keysSum })
      let stored = ""
      const copy = readBack(send, schema, (summary) => {
        stored = digestWith(summary.state, summary.results)
      })
      yield* Stream.runForEach(copy, ({ length }) => onVerified(length))
      if (stored !== expected)
        return yield* new PostgresError({
          issue: `it has the digest ${stored}, instead of ${expected}`
        })
    })
  )
  return Backup.summaryOf(backup)
})

export const commit = (send: Send, name: string) =>
  Effect.mapError(
    Effect.asVoid(send([{ sql: `drop table "${name}".${copyMark}` }, { sql: "commit" }])),
    ({ message }) =>
      new PostgresError({ issue: `${message}; copy again, which is refused if this copy is whole` })
  )

function* split(bytes: Uint8Array) {
  for (let at = 0; at < bytes.length; at += pieceBytes) yield bytes.subarray(at, at + pieceBytes)
}

/** Leaves out the key of `entries`, whose rows come in no order. */
const createTables = (send: Send, name: string) =>
  send([
    // Behind a pooler, the timeouts of the role would apply.
    { sql: overrideSql(name, /* isLocal */ true) },
    ...Tables.create(name, "").filter(({ sql }) => sql !== Tables.addEntriesKey),
    ...Pages.settings
  ])

/** Turns what passes into rows. A collection has a number, and its indexes have the next ones. */
class Loader {
  readonly #send: Send
  readonly #schema: string
  #rows = Write.noRows()
  #sending: Effect.Effect<unknown, Error> = Effect.void
  #numbers = 0
  /** By the name of the collection: its number, and that before the indexes of its build. */
  readonly #collections = new Map<string, number>()
  readonly #builds = new Map<string, number>()

  constructor(send: Send, schema: string) {
    this.#send = send
    this.#schema = schema
  }

  readonly visitor: Summary.Visitor = {
    collection: (collection) => {
      const number = (this.#numbers += 1)
      this.#collections.set(collection.name, number)
      const addEntries = this.#numberIndexes(collection)
      return (stored, keys) => {
        this.#rows.documents.push(documentRow(number, stored))
        addEntries(stored, keys)
      }
    },
    key: (name, stored) => this.#rows.keys.push(keyRow(name, stored))
  }

  #numberIndexes({ indexes }: Collection): Summary.OnDocument {
    const first = this.#numbers + 1
    this.#numbers += indexes.length
    return (stored, keys) => {
      for (const [at, ofIndex] of keys.entries())
        for (const key of ofIndex) this.#rows.entries.push(entryRow(first + at, key, stored))
    }
  }

  /** Waits for the earlier rows only, so that the server and this process work side by side. */
  readonly flush: Effect.Effect<void, Error> = Effect.gen({ self: this }, function* () {
    const rows = this.#rows
    if (Object.values(rows).every(({ length }) => length === 0)) return
    this.#rows = Write.noRows()
    const statement = Write.statement(this.#schema, rows)
    yield* this.#sending
    this.#sending = Fiber.join(
      yield* Effect.forkDetach(this.#send([statement]), { startImmediately: true })
    )
  })

  readonly #drain = Effect.andThen(this.flush, () => this.#sending)

  /** Stores what a running build has indexed. Its record may follow the documents, so they are read back. */
  fill(state: State, build: Build): Effect.Effect<Build, Error> {
    if (build._tag !== "Running") return Effect.succeed(build)
    const collection = Tree.get(state.collections, build.collection)!
    this.#builds.set(collection.name, this.#numbers)
    // Unlike the target, the partial indexes know whether they have had arrays.
    const indexes = build.target.indexes.map(
      (index) => build.partial.indexes.find(({ name }) => name === index.name) ?? index
    )
    const progress = { ...build, target: { ...build.target, indexes } }
    const totals = Summary.makePartialTotals(
      collection,
      progress,
      this.#numberIndexes(build.partial)
    )
    const pages = Pages.documents(this.#send, this.#schema, this.#collections.get(collection.name)!)
    return this.#drain.pipe(
      Effect.andThen(
        Stream.runForEach(pages, (rows) => {
          // A document that is refused is missing from the totals, so the digest will differ.
          for (const { rev, text } of rows)
            totals.add(toStored(text, rev, collection.options.expires))
          return this.flush
        })
      ),
      Effect.map(() => ({ ...build, partial: totals.finish().collection }))
    )
  }

  /** Stores the catalog and the one commit, and counts the entries, which a backup does not read. */
  finish(state: State, cluster: string): Effect.Effect<void, Error> {
    const { index: version, language, time } = state
    const sizes = new Map<number, number>()
    for (const [name, collection] of Tree.entries(state.collections)) {
      const number = this.#collections.get(name)!
      const own = describe(collection, number, number)
      const build = Builds.get(state, name)
      const partial =
        build?._tag === "Running"
          ? describe(build.partial, number, this.#builds.get(name)!)
          : undefined
      const described = { ...own, ...(build && { build: { ...build, partial } }) }
      this.#rows.catalog.push([version, name, number, JSON.stringify(described)])
      for (const index of [...own.indexes, ...(partial?.indexes ?? [])])
        sizes.set(index.number, index.size)
    }
    // A node that starts knows the version 0 with the empty stamp.
    const stamp = version === 0 ? "" : crypto.randomUUID()
    const statements = [
      {
        sql: `update ${this.#schema}.commits set (version, time_ms, language, numbers, stamp) = ($1, $2, $3, $4, $5)`,
        params: [...[version, time, language, this.#numbers].map(BigInt), stamp]
      },
      {
        sql: `update ${this.#schema}.cloud set (cluster, horizon) = ($1, $2)`,
        params: [cluster, BigInt(version)]
      },
      { sql: `select index, count(*)::float8 from ${this.#schema}.entries group by index` }
    ]
    return Effect.flatMap(Effect.andThen(this.#drain, this.#send(statements)), ([, , rows]) => {
      const counts = new Map(rows!.map(({ count, index }) => [index, count]))
      const isWhole = [...sizes].every(([number, size]) => size === (counts.get(number) ?? 0))
      return isWhole ? Effect.void : new PostgresError({ issue: "an index lacks entries" })
    })
  }
}

/** Its indexes have the numbers after `before`. */
const describe = (collection: Collection, number: number, before: number): DescribedCollection => {
  const { bytes, options, sum, uid, version } = collection
  const indexes = collection.indexes.map((index, at) => {
    const { bytes, keys, multi, name, shapes, unique } = index
    return {
      number: before + 1 + at,
      size: Base.entryCount(index),
      name,
      keys,
      unique,
      multi,
      shapes,
      bytes
    }
  })
  return { number, size: Base.size(collection), uid, version, options, bytes, sum, indexes }
}
