/**
 * Loads and stores what makes a repeated write take effect once: sessions with their results, and the results under
 * keys. No node holds these. A commit loads those of its commands into its state, where the store finds them.
 */
import * as Effect from "effect/Effect"
import { findStoredResult } from "@distri/store/apply/deduplication"
import { nameOf } from "@distri/store/apply/mutations"
import type { Command } from "@distri/store/command/Command"
import type { Result } from "@distri/store/command/Result"
import { keyName } from "@distri/store/state/resultFingerprints"
import * as State from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import { array, decodeKey, encodeKey, fromText, toText } from "./sql/rows.ts"
import type { Rows, Statement } from "./sql/statements.ts"
import type { Server } from "./server/server.ts"
import type * as Write from "./sql/write.ts"

/** Something that the command at this position may have stored. */
export interface Need {
  readonly command: number
  readonly kind: "session" | "result" | "key"
  readonly name: string
  readonly seq?: number
}

/** `known`: sessions that need not be loaded. */
export const needsOf = (commands: ReadonlyArray<Command>, known = State.empty.sessions) => {
  const needs: Array<Need> = []
  const asked = new Set<string>()
  for (const [command, { operation, sender }] of commands.entries()) {
    const needSession = (name: string) => {
      const session = Tree.get(known, name)
      if (session === undefined && asked.size < asked.add(name).size)
        needs.push({ command, kind: "session", name })
      return session
    }
    if (operation._tag === "OpenSession") needSession(operation.session)
    if (operation._tag === "CommitMutations")
      for (const { key } of operation.mutations)
        needs.push({ command, kind: "key", name: nameOf(key) })
    if (operation._tag === "ExpireKeys")
      for (const name of operation.names) needs.push({ command, kind: "key", name })
    if (sender._tag === "Key") needs.push({ command, kind: "key", name: keyName(sender) })
    if (sender._tag !== "Session") continue
    const session = needSession(sender.session)
    if (session === undefined || Tree.get(session.results, sender.seq) !== undefined)
      needs.push({ command, kind: "result", name: sender.session, seq: sender.seq })
  }
  return needs
}

export const recall = (schema: string, needs: ReadonlyArray<Need>, maxBytes: number): Statement => {
  const column = (type: Parameters<typeof array>[0], of: (need: Need) => unknown) =>
    array(type, needs.map(of))
  return {
    sql: `select * from ${schema}.recall_2($1, $2, $3, $4, $5::int)`,
    params: [
      column("int4", ({ command }) => command),
      column("text", ({ kind }) => kind),
      column("bytea", ({ name }) => encodeKey(name)),
      column("float8", ({ seq = 0 }) => seq),
      maxBytes
    ]
  }
}

/**
 * A caller takes what is found as acknowledged. But after a crash, or a cancelled wait, the server shows commits that
 * its synchronous standby lacks. Locking a row is a write, whose commit waits until the standby has them (PG44).
 * The lock is exclusive, so that only one session waits for that without a timeout.
 */
export const recallKeys = ({ query, schema }: Server, names: ReadonlyArray<string>) =>
  query(
    recall(
      schema,
      names.map((name) => ({ command: 0, kind: "key", name })),
      0
    )
  ).pipe(
    Effect.tap((rows) =>
      rows.length === 0
        ? Effect.void
        : query({ sql: `select from ${schema}.cloud for no key update` })
    ),
    Effect.map((rows) => toRecalled(rows).keys)
  )

export const isRetry = ({ query, schema }: Server, command: Command) =>
  Effect.map(
    query(recall(schema, needsOf([command]), 0)),
    (rows) =>
      findStoredResult({ ...State.empty, ...toRecalled(rows) }, command.sender) !== undefined
  )

/** A row of the function `recall` (`sql/tables.ts`). */
interface Row {
  readonly kind: Need["kind"] | "cut"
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
  /** For how many of the commands it has everything (PG84). */
  readonly covered: number
}

const nothing: Recalled = {
  keys: State.empty.keys,
  sessions: State.empty.sessions,
  versions: new Map(),
  covered: Infinity
}

/** A result that no command asks for. It only counts towards those that are unacknowledged. */
const unread: State.StoredResult = {
  index: State.empty.index,
  time: State.empty.time,
  fingerprint: 0,
  result: { _tag: "Written", version: State.empty.index, matched: 0, modified: 0 }
}

const unreads = (seqs: ReadonlyArray<number>) =>
  Tree.fromSorted(
    State.emptyResults.compare,
    seqs.map((seq) => [seq, unread] as const)
  )

/** The sessions that a commit has written, as the server would return them. */
export const written = (before: State.State, after: State.State): Recalled => {
  const sessions = Array.from(Tree.entries(after.sessions))
    .filter(([name, session]) => session !== Tree.get(before.sessions, name))
    .map(([name, session]) => {
      const results = unreads(Array.from(Tree.entries(session.results), ([seq]) => seq))
      return [name, { ...session, results, resultBytes: 0 }] as const
    })
  const versions = new Map(sessions.map(([name]) => [name, after.index]))
  return { ...nothing, sessions: Tree.fromSorted(after.sessions.compare, sessions), versions }
}

export const toRecalled = (rows: Rows, known = nothing): Recalled => {
  const edit = Tree.makeEdit()
  const versions = new Map(known.versions)
  let { keys, sessions } = known
  for (const row of rows as unknown as ReadonlyArray<Row>) {
    const { kind, mutation, number, time_ms: time, value, version: index } = row
    if (kind === "cut") return { keys, sessions, versions, covered: number }
    const name = decodeKey(row.name)
    if (kind === "session") {
      const seqs: Array<number> = JSON.parse(value ?? "[]")
      const results = unreads(seqs.toSorted((a, b) => a - b))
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
  return { keys, sessions, versions, covered: Infinity }
}

export const keyRow = (name: string, stored: State.StoredResult) => {
  const { fingerprint, index, mutation, result, time } = stored
  const ofMutation = mutation === undefined ? null : JSON.stringify(mutation)
  return [encodeKey(name), index, time, fingerprint, toText(result), ofMutation]
}

/** Adds the rows for what has changed between `before`, which was recalled, and `after`. */
export const addRows = (rows: Write.Rows, before: Recalled, after: State.State): void => {
  for (const [name, old] of Tree.entries(before.keys))
    if (old !== Tree.get(after.keys, name)) rows.removeKeys.push([encodeKey(name), old.index])
  for (const [name, stored] of Tree.entries(after.keys))
    if (stored !== Tree.get(before.keys, name)) rows.keys.push(keyRow(name, stored))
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
