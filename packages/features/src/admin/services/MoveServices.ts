/**
 * The services through which `distri engine move` holds the writes of a cloud, and takes the copy.
 *
 * `store/apply/hold.ts` enforces the hold, and `cli/move/steps.ts` orders these calls. Each change names the revision
 * that it replaces, so a delayed call of a killed command cannot undo a later one (PG103).
 */
import * as Effect from "effect/Effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { UserOperation } from "@distri/store/command/Command"
import * as Base from "@distri/store/state/Base"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Hold from "@distri/store/apply/hold"
import { LogIndex } from "@distri/store/value/LogIndex"
import { redirectUnavailable, serveRead } from "@distri/database/node/replica/redirect"
import * as Snapshots from "@distri/database/node/replica/snapshots"
import { isSystemCollection } from "@distri/database/node/replica/systemCollections"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { ReadError, WriteError } from "@distri/database/protocol/DatabaseError"
import { ReplicatedLog, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { timeLeft } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"
import type { Options as DatabaseOptions } from "@distri/database/node/Database"
import { audit } from "../../node/audit.ts"
import { isSchedule, type StorageOptions } from "../../backup/options.ts"

/** The document of the hold. A stored format. */
export const Move = Schema.Struct({
  /** Of one run of the command. It becomes the log id of the copy. */
  id: Schema.String,
  /** Identifies the server, the database and the schema. `cli/move/steps.ts` has its format. */
  destination: Schema.String,
  /** Names the destination in messages. It has no password. */
  title: Schema.String,
  isSealed: Schema.Boolean
})
export type Move = typeof Move.Type

const Totals = Schema.Struct({
  documents: Schema.Number,
  /** Of `documents`, those in Distri's own collections. */
  systemDocuments: Schema.Number,
  documentBytes: Schema.Number,
  entries: Schema.Number,
  entryBytes: Schema.Number
})

/** What an operator is told about the hold for a move to `title`. */
export const describeHold = (title: string) => ({
  summary: `Writes are held for a move to ${title}.`,
  detail:
    'Once "distri engine move --to URL" has finished, restart all nodes with that URL in DISTRI_ENGINE. If it was interrupted, repeat it, or add --cancel.'
})

/** Linearizable. */
export class GetMove extends Service.make("distri/GetMove", {
  success: Schema.Struct({
    version: LogIndex,
    held: Schema.optionalKey(Schema.Struct({ ...Move.fields, rev: LogIndex })),
    isOnPostgres: Schema.Boolean,
    /** Always empty. The CLI of 0.6.0 expects it. */
    outdated: Schema.Array(Schema.String),
    /** Of all collections, and of their indexes. */
    totals: Totals,
    maxScanned: Schema.optionalKey(Schema.Number),
    /** The options of this node that PostgreSQL refuses, or that limit it, each as a sentence. */
    optionIssues: Schema.Array(Schema.String)
  }),
  error: ReadError,
  callers: requireCloudKey,
  always: true,
  repeat: "read"
}) {}

/** Replaces the hold of revision `ifRev`, or creates one. Without `move`, ends it. Returns the new revision. */
export class SetMove extends Service.make("distri/SetMove", {
  payload: Schema.Struct({
    key: Schema.String,
    ifRev: Schema.optional(LogIndex),
    move: Schema.optional(Move)
  }),
  success: LogIndex,
  error: WriteError,
  callers: requireCloudKey,
  always: true,
  // `key` makes a retry safe.
  repeat: "pure"
}) {}

/** Like `TakeBackup`, but the result lacks the hold, so the copy accepts writes. */
export class TakeMoveCopy extends Service.make("distri/TakeMoveCopy", {
  success: Schema.Uint8Array,
  error: Unavailable,
  stream: true,
  callers: requireCloudKey,
  access: "database",
  repeat: "read",
  concurrency: 2
}) {}

export class MoveServices extends RpcGroup.make(GetMove, SetMove, TakeMoveCopy) {}

export const layer = (options: Options) =>
  MoveServices.toLayer(
    Effect.gen(function* () {
      const { documents, host } = yield* RawDatabase
      const { info } = yield* ReplicatedLog
      const { maxScanned } = options.databaseLimits ?? {}
      return {
        "distri/GetMove": Effect.fnUntraced(function* () {
          const state = yield* serveRead(host!.stateFor)
          const found = yield* host!.run(() => readHold(state))
          return {
            version: state.index,
            ...(found && { held: { ...(found.document as unknown as Move), rev: found.rev } }),
            isOnPostgres: host!.isExternal,
            outdated: [],
            totals: totalsOf(state),
            ...(maxScanned !== undefined && { maxScanned }),
            optionIssues: optionIssuesOf(options)
          }
        }),
        "distri/SetMove": Effect.fnUntraced(
          function* ({ ifRev, key, move }) {
            const writeOptions = { idempotencyKey: `move/${key}`, timeout: yield* timeLeft }
            const { version } = yield* documents.execute(toOperation(ifRev, move), writeOptions)
            if (move === undefined) yield* audit("cancels the move, so writes continue")
            else if (!move.isSealed) yield* audit(`holds all writes for a move to ${move.title}`)
            return version
          },
          Effect.tapErrorTag("Unavailable", redirectUnavailable)
        ),
        "distri/TakeMoveCopy": () =>
          Stream.unwrap(
            Effect.map(host!.stateFor({}), (state) =>
              Snapshots.encode(Hold.without(state), info.cluster)
            )
          )
      }
    })
  )

/** Unlike `Hold.find`, this also works on an engine, where a backup of a held cloud may have been restored. */
const readHold = ({ collections }: State) => {
  const found = Tree.get(collections, Hold.collection)
  return found && Base.get(found, Hold.id)
}

const toOperation = (ifRev: LogIndex | undefined, move: Move | undefined): UserOperation => {
  const { collection, id } = Hold
  const condition = ifRev === undefined ? {} : { ifRev }
  if (move === undefined) {
    const remove = { _tag: "DeleteDocument", collection, id, ...condition } as const
    return { _tag: "Batch", operations: [remove, { _tag: "DeleteCollection", collection }] }
  }
  const write = { _tag: "UpdateDocument", collection, id, set: move, ...condition } as const
  if (ifRev !== undefined) return write
  // A full database refuses `AddDocument`, but not an upsert.
  const operations = [
    { _tag: "CreateCollection", collection },
    { ...write, upsert: true }
  ] as const
  return { _tag: "Batch", operations }
}

const totalsOf = (state: State): typeof Totals.Type => {
  const indexes = Array.from(Tree.entries(state.collections), ([, each]) => each.indexes).flat()
  const entryBytes = indexes.reduce((sum, { bytes }) => sum + bytes, 0)
  const entries = indexes.reduce((sum, index) => sum + Base.entryCount(index), 0)
  const systemDocuments = Array.from(Tree.entries(state.collections))
    .filter(([name]) => isSystemCollection(name))
    .reduce((sum, [, collection]) => sum + Base.size(collection), 0)
  return {
    documents: state.documents,
    systemDocuments,
    documentBytes: state.bytes - entryBytes,
    entries,
    entryBytes
  }
}

/** The options of a node that a move must know. */
export interface Options extends Pick<StorageOptions, "backup"> {
  readonly databaseLimits?: Partial<DatabaseOptions> | undefined
  readonly log?: object | undefined
}

const optionIssuesOf = ({ backup, databaseLimits, log }: Options) =>
  [
    log !== undefined && "log is refused; remove it",
    databaseLimits?.maxResultBytes !== undefined &&
      "databaseLimits.maxResultBytes is refused; remove it",
    (databaseLimits?.maxDocuments ?? databaseLimits?.maxBytes) !== undefined &&
      "databaseLimits still limits the size of the database; remove maxDocuments and maxBytes",
    isSchedule(backup) &&
      backup.continuous === true &&
      "backup.continuous is refused; turn it off where DISTRI_ENGINE is set, and archive PostgreSQL's write-ahead log instead"
  ].filter((issue) => issue !== false)
