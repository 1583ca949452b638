/**
 * Loads and stores what makes a repeated write take effect once: sessions with their results, and the results under
 * keys. No node holds these. A commit loads those of its commands into its state, where the store finds them.
 */
import { nameOf } from "@distri/store/apply/mutations"
import type { Command } from "@distri/store/command/Command"
import type { Result } from "@distri/store/command/Result"
import { keyName } from "@distri/store/state/resultFingerprints"
import * as State from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import * as Effect from "effect/Effect"
import { array, decodeKey, encodeKey, fromText, toText } from "./rows.ts"
import type { Rows, Server, Statement } from "./server.ts"
import type * as Write from "./sql/write.ts"

/** By session, the lowest and the highest number that the commands have. */
type Spans = Map<string, readonly [number, number]>

const statement = (schema: string, spans: Spans, keys: Iterable<string>): Statement => ({
  sql: `select * from ${schema}.recall_2($1, $2, $3, $4)`,
  params: [
    array("bytea", Array.from(spans.keys(), encodeKey)),
    ...[0, 1].map((at) =>
      array(
        "float8",
        Array.from(spans.values(), (span) => span[at])
      )
    ),
    array("bytea", Array.from(keys, encodeKey))
  ]
})

/** Asks for all that the commands may have stored. */
export const recall = (schema: string, commands: ReadonlyArray<Command>): Statement => {
  const spans: Spans = new Map()
  const keys = new Set<string>()
  for (const { operation, sender } of commands) {
    if (operation._tag === "OpenSession" && !spans.has(operation.session))
      spans.set(operation.session, [Number.MAX_SAFE_INTEGER, 0])
    if (operation._tag === "CommitMutations")
      for (const { key } of operation.mutations) keys.add(nameOf(key))
    if (sender._tag === "Key") keys.add(keyName(sender))
    if (sender._tag !== "Session") continue
    const [from, to] = spans.get(sender.session) ?? [sender.seq, sender.seq]
    spans.set(sender.session, [Math.min(from, sender.seq), Math.max(to, sender.seq)])
  }
  return statement(schema, spans, keys)
}

/**
 * A caller takes what is found as acknowledged. But after a crash, or a cancelled wait, the server shows commits that
 * its synchronous standby lacks. Locking a row is a write, whose commit waits until the standby has them (PG44).
 * The lock is exclusive, so that only one session waits for that without a timeout.
 */
export const recallKeys = ({ query, schema }: Server, names: ReadonlyArray<string>) =>
  query(statement(schema, new Map(), names)).pipe(
    Effect.tap((rows) =>
      rows.length === 0
        ? Effect.void
        : query({ sql: `select from ${schema}.cloud for no key update` })
    ),
    Effect.map((rows) => toRecalled(rows).keys)
  )

/** A row of the function `recall` (`sql/tables.ts`). */
interface Row {
  readonly kind: "session" | "result" | "key"
  readonly name: Uint8Array
  readonly number: number
  readonly version: LogIndex
  readonly time_ms: LogTime
  readonly owner: Uint8Array
  readonly value: string | null
  readonly mutation: string | null
}

export interface Recalled extends Pick<State.State, "keys" | "sessions"> {
  /** The version of each session's row. */
  readonly versions: ReadonlyMap<string, number>
}

/** A result that no command asks for. It only counts towards those that are unacknowledged. */
const unread: State.StoredResult = {
  index: State.empty.index,
  time: State.empty.time,
  fingerprint: 0,
  result: { _tag: "Written", version: State.empty.index, matched: 0, modified: 0 }
}

export const toRecalled = (rows: Rows): Recalled => {
  const edit = Tree.makeEdit()
  const versions = new Map<string, number>()
  let { keys, sessions } = State.empty
  for (const row of rows as unknown as ReadonlyArray<Row>) {
    const { kind, mutation, number, time_ms: time, value, version: index } = row
    const name = decodeKey(row.name)
    if (kind === "session") {
      const seqs: Array<number> = JSON.parse(value ?? "[]")
      const unreads = seqs.toSorted((a, b) => a - b).map((seq) => [seq, unread] as const)
      const results = Tree.fromSorted(State.emptyResults.compare, unreads)
      const owner = decodeKey(row.owner)
      const session = { owner, lowest: number, results, resultBytes: 0, seen: time }
      sessions = Tree.set(sessions, name, session, edit)
      versions.set(name, index)
      continue
    }
    const stored = { index, time, fingerprint: 0, result: fromText<Result>(value!) }
    const session = kind === "result" ? Tree.get(sessions, name) : undefined
    if (session !== undefined) {
      const results = Tree.set(session.results, number, stored, edit)
      sessions = Tree.set(sessions, name, { ...session, results }, edit)
    } else if (kind === "key") {
      const ofMutation = mutation !== null && { mutation: JSON.parse(mutation) }
      keys = Tree.set(keys, name, { ...stored, fingerprint: number, ...ofMutation }, edit)
    }
  }
  return { keys, sessions, versions }
}

export const keyRow = (name: string, stored: State.StoredResult) => {
  const { fingerprint, index, mutation, result, time } = stored
  const ofMutation = mutation === undefined ? null : JSON.stringify(mutation)
  return [encodeKey(name), index, time, fingerprint, toText(result), ofMutation]
}

/** Adds the rows for what has changed between `before`, which was recalled, and `after`. */
export const addRows = (rows: Write.Rows, before: Recalled, after: State.State): void => {
  for (const [name, stored] of Tree.entries(after.keys)) {
    const old = Tree.get(before.keys, name)
    if (stored === old) continue
    if (old !== undefined) rows.removeKeys.push([encodeKey(name), old.index])
    rows.keys.push(keyRow(name, stored))
  }
  for (const [name, session] of Tree.entries(after.sessions)) {
    const old = Tree.get(before.sessions, name)
    if (session === old) continue
    const id = encodeKey(name)
    const { lowest, owner, results, seen } = session
    if (old !== undefined)
      rows.removeSessions.push([id, before.versions.get(name), old.lowest, lowest])
    rows.sessions.push([id, after.index, encodeKey(owner), lowest, seen])
    for (const [seq, stored] of Tree.entries(results))
      if (old === undefined || stored !== Tree.get(old.results, seq))
        rows.results.push([id, seq, stored.index, stored.time, toText(stored.result)])
  }
}
