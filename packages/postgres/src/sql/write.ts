/** The function `write`, which stores one commit. Each column of each kind of row is an array parameter. */
import { array } from "./rows.ts"
import type { Rows as Result, Statement } from "./statements.ts"
import * as Eras from "./eras.ts"

const documentColumns =
  "collection int4, id bytea, rev float8, fingerprint float8, bytes int4, document text, exact text"

/** Finds the rows of `table` one by one. A join might scan a table that was small when the plan was made. */
const each = (table: string, condition: string) =>
  `r, lateral (select ctid as place from ${table} t where ${condition} offset 0) found`

const remove = (table: string, condition: string) =>
  `delete from ${table} where ctid = any(array(select place from ${each(table, condition)}))`

/** The column `digest` of an entry. */
export const digestOfRest = "case rest when '' then rest else sha256(rest) end"

/** In the order of their execution: the columns of `r`, and a statement that takes them. */
const writes = {
  commits: [
    "version float8, time_ms float8, language int4, numbers int4, changed float8, stamp text",
    `${Eras.requireCurrent} insert into commits select * from r`
  ],
  removeCatalog: [
    "version float8, name text",
    remove("catalog", "t.version = r.version::bigint and t.name = r.name")
  ],
  catalog: [
    "version float8, name text, number int4, state text",
    "insert into catalog select version, name, number, state::json from r"
  ],
  dropped: ["number int4, version float8", "insert into dropped select * from r"],
  removeDocuments: [
    "collection int4, id bytea",
    remove("stored", "t.collection = r.collection and t.id = r.id")
  ],
  replaceDocuments: [
    documentColumns,
    `update stored s set (rev, fingerprint, bytes, document, exact) =
      (r.rev, r.fingerprint, r.bytes, r.document::jsonb, r.exact)
      from ${each("stored", "t.collection = r.collection and t.id = r.id")} where s.ctid = place`
  ],
  documents: [
    documentColumns,
    "insert into stored select collection, id, rev, fingerprint, bytes, document::jsonb, exact from r"
  ],
  removeEntries: [
    "index int4, key bytea, rest bytea",
    remove("entries", "t.index = r.index and t.key = r.key and t.rest = r.rest")
  ],
  entries: [
    "index int4, key bytea, rest bytea, id bytea",
    `insert into entries select *, ${digestOfRest} from r`
  ],
  changes: [
    "version float8, op int4, collection int4, name text, uid float8, id bytea, kind text, before_rev float8, before text, after text",
    "insert into changes select * from r"
  ],
  /** Also removes the results from `low` on and below `high`, which the session has acknowledged. */
  removeSessions: [
    "id bytea, version float8, low float8, high float8",
    `${remove("results", "t.session = r.id and t.seq >= r.low::bigint and t.seq < r.high::bigint")};
      ${remove("sessions", "t.id = r.id and t.version = r.version::bigint")}`
  ],
  sessions: [
    "id bytea, version float8, owner bytea, lowest float8, time_ms float8",
    "insert into sessions select * from r"
  ],
  results: [
    "session bytea, seq float8, version float8, time_ms float8, result text",
    "insert into results select * from r"
  ],
  removeKeys: [
    "name bytea, version float8",
    remove("keys", "t.name = r.name and t.version = r.version::bigint")
  ],
  keys: [
    "name bytea, version float8, time_ms float8, fingerprint float8, result text, mutation text",
    "insert into keys select * from r"
  ]
} as const

type Kind = keyof typeof writes

const kinds = Object.entries(writes).map(([kind, [columns, sql]]) => ({
  kind: kind as Kind,
  sql,
  columns: columns.split(", ").map((column) => column.split(" ") as [string, ColumnType])
}))

type ColumnType = Parameters<typeof array>[0]

/** The rows of one commit. */
export type Rows = Record<Kind, Array<ReadonlyArray<unknown>>>

export const noRows = (): Rows => Object.fromEntries(kinds.map(({ kind }) => [kind, []])) as never

/** SQL expressions for the columns of further rows. */
type Computed = Partial<Record<Kind, ReadonlyArray<string>>>

const argumentsOf = (computed: Computed) =>
  kinds
    .flatMap(({ columns, kind }) => columns.map((_, at) => computed[kind]?.[at]))
    .map((more, at) => `$${at + 3}${more === undefined ? "" : ` || ${more}`}`)
    .join()

const placeholders = argumentsOf({})

/** The commit that the rows follow. */
interface Previous {
  readonly log: string
  readonly stamp: string
}

/** With `previous`, it takes the write lock, and writes only if that commit is still the last (PG80). */
export const statement = (schema: string, rows: Rows, previous?: Previous): Statement => {
  const { params, sql } = call(schema, rows, previous)
  return { sql: `select ${sql} as outcome`, params }
}

/** The expression that `statement` selects. */
export const call = (schema: string, rows: Rows, previous?: Previous, computed?: Computed) => ({
  sql: `${schema}.write_2($1, $2, ${computed ? argumentsOf(computed) : placeholders})`,
  params: [
    previous?.log ?? null,
    previous?.stamp ?? null,
    ...kinds.flatMap(({ columns, kind }) =>
      columns.map(([, type], at) =>
        array(
          type,
          rows[kind].map((row) => row[at])
        )
      )
    )
  ]
})

export const isWritten = ([row]: Result): boolean => row!["outcome"] === "written"

const parameters = kinds.flatMap(({ columns, kind }) =>
  columns.map(([name, type]) => `${kind}_${name} ${type}[]`)
)
const statements = kinds.map(({ columns, kind, sql }) => {
  const names = columns.map(([name]) => name)
  const rows = `unnest(${names.map((name) => `${kind}_${name}`)}) r(${names})`
  const whole = sql.replaceAll(/from r\b/g, `from ${rows}`)
  return `if cardinality(${kind}_${names[0]}) > 0 then ${whole}; end if;`
})

export const definition = [
  `write_2(_log text, _stamp text, ${parameters.join(", ")}) returns text`,
  `begin
      if _log is not null then
        perform lock_2();
        if not exists (select from cloud, (select stamp from commits order by version desc limit 1) head
          where log = _log and stamp = _stamp) then return 'overtaken'; end if;
      end if;
      ${statements.join("\n")}
      return 'written';
    end`
] as const
