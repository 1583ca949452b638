/**
 * Streams the database as a backup, from one snapshot of the server, and so with the sessions and keys of its version.
 *
 * Each record is checked and summed up as a reader would do it. The footer is written only if those sums are the
 * catalog's, so rows that were written by SQL never make a backup that looks intact.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Sha256 from "@distri/rpc/base/sha256"
import type { Result } from "@distri/store/command/Result"
import * as Records from "@distri/store/snapshot/Records"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import * as Summary from "@distri/store/snapshot/Summary"
import * as Builds from "@distri/store/state/Builds"
import { digest } from "@distri/store/state/Digest"
import * as State from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import type { Document } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import { PostgresError } from "./server/PostgresOptions.ts"
import * as Catalog from "./catalog.ts"
import * as Pages from "./pages.ts"
import { decodeKey, fromText } from "./sql/rows.ts"
import type { Send } from "./sql/statements.ts"
import type { Server } from "./server/server.ts"

export type Backup = Stream.Stream<Uint8Array, PostgresError | Unavailable>

export const take = ({ reserve, schema }: Pick<Server, "reserve" | "schema">): Backup =>
  Stream.unwrap(
    Effect.gen(function* () {
      const send = yield* reserve
      yield* send([{ sql: "begin isolation level repeatable read read only" }, ...Pages.settings])
      return Stream.onEnd(within(send, schema), send([{ sql: "commit" }]))
    })
  )

/** Reads in the transaction of `send`, which must have `Pages.settings`. `onEnd` gets the sums of what it has read. */
export const within = (
  send: Send,
  schema: string,
  onEnd?: (summary: Summary.Summary) => void
): Backup =>
  Stream.unwrap(
    Effect.map(readCatalog(send, schema), ({ cluster, state }) => {
      const writer = new Writer(state)
      const collections = Array.from(Tree.entries(state.collections), ([, collection]) => {
        const pages = Pages.documents(send, schema, Catalog.editionOf(collection).number)
        return Stream.concat(
          Stream.make(() => writer.add(Records.ofCollection(collection))),
          Stream.map(pages, (rows) => () => rows.forEach((row) => writer.addDocument(row)))
        )
      })
      const results = [sessionRecords(send, schema), keyRecords(send, schema)].map((pages) =>
        Stream.map(pages, (records) => () => records().forEach((record) => writer.add(record)))
      )
      const steps: ReadonlyArray<Stream.Stream<() => void, Unavailable>> = [
        Stream.make(() => writer.begin(cluster)),
        ...collections,
        ...results,
        Stream.make(() => {
          const summary = writer.end()
          onEnd?.(summary)
        })
      ]
      return Stream.flatten(Stream.fromIterable(steps)).pipe(
        Stream.mapEffect((step) =>
          Effect.try({ try: () => (step(), writer.take()), catch: damaged })
        ),
        Stream.flattenIterable,
        Stream.rechunk(1),
        Stream.tap(() => Effect.yieldNow)
      )
    })
  )

const damaged = (cause: unknown) =>
  new PostgresError({
    issue: `the tables in PostgreSQL are not as Distri has left them: ${(cause as Error).message}. SQL is only for reading; undo what was written that way, or restore the server to a time before it`
  })

const readCatalog = Effect.fnUntraced(function* (send: Send, schema: string) {
  const [heads, rows] = yield* send([
    {
      sql: `select cluster, version::float8 as index, time_ms::float8 as time, language
        from ${schema}.cloud, (select * from ${schema}.commits order by version desc limit 1) c`
    },
    {
      sql: `select version::float8, name, state::text from ${schema}.catalog where state is not null`
    }
  ])
  const { cluster, ...head } = heads![0] as {
    cluster: string
    index: LogIndex
    time: LogTime
    language: number
  }
  const catalog = (rows as ReadonlyArray<{ version: number; name: string; state: string }>).map(
    ({ state, ...row }) => ({ ...row, described: JSON.parse(state) })
  )
  // Nothing is read through these collections, so they need no node.
  return {
    cluster,
    state: Catalog.update({ ...State.empty, ...head }, catalog, undefined as never)
  }
})

/** Its methods throw if the rows are damaged. */
class Writer {
  readonly #state: State.State
  readonly #encoder = Snapshot.makeEncoder(Sha256.make)
  readonly #summary: ReturnType<typeof Summary.makeBuilder>
  readonly #chunks: Array<Uint8Array> = []
  #row: Pages.DocumentRow | undefined

  constructor(state: State.State) {
    const { index, language, time } = (this.#state = state)
    this.#summary = Summary.makeBuilder(
      { index, time, language },
      {
        collection:
          ({ name }) =>
          ({ document, fingerprint }) => {
            if (fingerprint !== this.#row!.fingerprint)
              throw new Error(`the document "${document["_id"]}" of "${name}" was changed`)
          }
      }
    )
  }

  begin(cluster: string): void {
    this.#chunks.push(this.#encoder.begin(this.#state, { cluster, term: 0, members: [] }))
    for (const build of this.#state.builds) this.add(Records.ofBuild(build))
  }

  add(sized: Records.SizedRecord): void {
    const issue = Work.finish(this.#summary.add(sized.record))
    if (issue !== undefined) throw new Error(issue)
    const chunk = this.#encoder.add(sized)
    if (chunk !== undefined) this.#chunks.push(chunk)
  }

  addDocument(row: Pages.DocumentRow): void {
    const { rev, text } = (this.#row = row)
    const document = fromText<Document>(text)
    this.add(Records.ofDocument({ bytes: text.length, document, rev: rev as LogIndex }))
  }

  end(): Summary.Summary {
    const summary = Work.finish(Work.fn(this.#summary.finish)())
    if (typeof summary === "string") throw new Error(summary)
    for (const [name] of Tree.entries(this.#state.collections))
      if (digestOf(summary.state, name) !== digestOf(this.#state, name))
        throw new Error(`the documents of "${name}" do not add up to the totals in the catalog`)
    this.#chunks.push(...this.#encoder.end(summary.state, summary.results))
    return summary
  }

  take(): ReadonlyArray<Uint8Array> {
    return this.#chunks.splice(0)
  }
}

/** Of one collection and its build. */
const digestOf = (state: State.State, name: string) => {
  const collections = Tree.fromSorted(State.byText, [[name, Tree.get(state.collections, name)!]])
  return digest({
    ...State.empty,
    collections,
    builds: Builds.set([], name, Builds.get(state, name))
  })
}

interface ResultRow {
  readonly name: Uint8Array
  readonly index: LogIndex
  readonly time: LogTime
  readonly result: string
}

/** A session's own row has the `seq` -1, and so comes before its results. */
const sessionRecords = (send: Send, schema: string) =>
  Pages.read<ResultRow & { seq: number; owner: Uint8Array; lowest: number }>(send, {
    select:
      "name, seq::float8, version::float8 as index, time_ms::float8 as time, result, owner, lowest::float8",
    from: `select id as name, r.*, owner, lowest from ${schema}.sessions s, lateral (
        select -1 as seq, s.version, s.time_ms, '' as result union all
        select seq, version, time_ms, result from ${schema}.results where session = s.id and seq >= s.lowest) r
      where id >= $1 and (id > $1 or seq > $2)`,
    order: "name, seq",
    size: "octet_length(result)",
    after: (last) => [last?.name ?? new Uint8Array(), BigInt(last?.seq ?? -2)]
  }).pipe(
    Stream.map(
      (rows) => () =>
        rows.map(({ index, lowest, name, owner, result, seq, time }) =>
          seq < 0
            ? Records.ofSession(decodeKey(name), { owner: decodeKey(owner), lowest, seen: time })
            : Records.ofResult(seq, {
                index,
                time,
                fingerprint: 0,
                result: fromText<Result>(result)
              })
        )
    )
  )

const keyRecords = (send: Send, schema: string) =>
  Pages.read<ResultRow & { place: number; fingerprint: number; mutation: string | null }>(send, {
    select:
      "name, version::float8 as index, place, time_ms::float8 as time, fingerprint::float8, result, mutation",
    // `json` cannot be asked for a field if a text in it has U+0000.
    from: `select * from (select *, coalesce(substring(mutation from '"position":([0-9]+)')::int, 0) as place
      from ${schema}.keys where version >= $1) k where version > $1 or place > $2`,
    order: "version, place",
    size: "octet_length(result) + coalesce(octet_length(mutation), 0)",
    after: (last) => [BigInt(last?.index ?? 0), BigInt(last?.place ?? -1)]
  }).pipe(
    Stream.map(
      (rows) => () =>
        rows.map(({ fingerprint, index, mutation, name, result, time }) =>
          Records.ofKey(decodeKey(name), {
            index,
            time,
            fingerprint,
            result: fromText<Result>(result),
            ...(mutation !== null && { mutation: JSON.parse(mutation) })
          })
        )
    )
  )
