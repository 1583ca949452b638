/**
 * Lets a mutation in a slot assume that a new id or unique key is free, and that its idempotency key has no outcome.
 * The statement that writes the commit verifies all of these guesses first (PG87).
 */
import type { KeyRange } from "@distri/store/state/KeyRange"
import * as Requests from "./requests.ts"
import { array, encodeKey } from "./sql/rows.ts"
import type { Rows, Statement } from "./sql/statements.ts"
import { Part } from "./sql/read.ts"
import * as Write from "./sql/write.ts"
import type { Table } from "./table.ts"

/** `table` has no entry in `range`. */
export interface Guess {
  readonly table: Table
  readonly range: KeyRange
}

/** What a commit assumes. */
export interface Assumed {
  readonly guesses: ReadonlyArray<Guess>
  /** By its name: a key has no outcome with this `seq` or a higher one. */
  readonly keys: ReadonlyMap<string, number>
}

const distrustMs = 60_000
/** Callers resend in bursts, such as after a timeout. */
const keyDistrustMs = 2000

/** The tables in which a guess was wrong. Their application probably expects duplicates, so its writes load again. */
export class Distrust {
  readonly #untilMs = new Map<number, number>()
  #keysUntilMs = -Infinity

  /** An idempotency key had an outcome. Each further one would fail the commit of other calls too. */
  addKeys(): void {
    this.#keysUntilMs = performance.now() + keyDistrustMs
  }

  hasKeys(): boolean {
    return performance.now() < this.#keysUntilMs
  }

  add({ table }: Guess): void {
    this.#untilMs.set(table.number, performance.now() + distrustMs)
  }

  has({ number }: Table): boolean {
    const untilMs = this.#untilMs.get(number)
    return untilMs !== undefined && (performance.now() < untilMs || !this.#untilMs.delete(number))
  }
}

/** The guesses of one slot. */
export class Guesses {
  readonly #distrust: Distrust | undefined
  readonly #byStart = new Map<string, Guess>()

  constructor(distrust: Distrust | undefined) {
    this.#distrust = distrust
  }

  get all(): ReadonlyArray<Guess> {
    return [...this.#byStart.values()]
  }

  add(table: Table, range: KeyRange): void {
    if (!this.#distrust?.has(table))
      this.#byStart.set(`${table.number} ${range.from}`, { table, range })
  }

  has(table: Table, { from, to }: KeyRange): boolean {
    const guess = this.#byStart.get(`${table.number} ${from}`)
    return guess !== undefined && guess.range.to === to
  }
}

/**
 * Like `Write.statement`, but writes only if all that is `assumed` holds, and replaces the earlier outcomes of its keys.
 *
 * The checks precede the write lock. They still see the state that the commit follows: `previous` had committed before
 * the statement began, and nothing is written unless it is the last commit under the lock.
 */
export const statement = (
  schema: string,
  rows: Write.Rows,
  previous: { readonly log: string; readonly stamp: string; readonly version: number },
  { guesses, keys }: Assumed
): Statement => {
  const write = Write.call(schema, rows, previous, {
    removeKeys: ["array(select name from old)", "array(select version from old)"]
  })
  const read = Requests.statement(
    schema,
    previous,
    guesses.map(({ range, table }) => table.probe(range))
  )
  const params = [...write.params!, ...read.params!]
  const add = (param: unknown) => `$${params.push(param)}`
  const readSql = read.sql.replaceAll(
    /\$(\d+)/g,
    (_, at) => `$${write.params!.length + Number(at)}`
  )
  const names = add(array("bytea", Array.from(keys.keys(), encodeKey)))
  const seqs = add(array("float8", [...keys.values()]))
  const ofEach = (value: string) => `array_fill(${value}, array[cardinality(${names})])`
  // An outcome may hold U+0000, which the server's JSON functions reject. Its own quotes are escaped.
  const storedSeq = `substring(mutation from '"seq":([0-9]+)')::float8`
  const sql = `with old as (select name, version, ${storedSeq} as seq
      from ${schema}.recall_2(${ofEach("0")}, ${ofEach("'key'::text")}, ${names}, ${seqs}, 0))
    select array_to_string(wrong, ' ') as wrong, floor(date_part('epoch', clock_timestamp()) * 1000) as ms,
      case when cardinality(wrong) = 0 and not exists (
        select from old join unnest(${names}, ${seqs}) new(name, seq) using (name) where old.seq >= new.seq
      ) then ${write.sql} else 'wrong' end as outcome
    from (select array(select n from (${readSql}) found where part = ${Part.row}) as wrong offset 0) checked`
  return { sql, params }
}

/** The guesses that the statement has found wrong. */
export const wrongOf = ([row]: Rows, { guesses }: Assumed): ReadonlyArray<Guess> =>
  ((row!["wrong"] as string).match(/\d+/g) ?? []).map((n) => guesses[Number(n) - 1]!)
