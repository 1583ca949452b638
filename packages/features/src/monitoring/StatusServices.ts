/**
 * Defines the services that report on a node, without their handlers. There are several, because a reply is a wire
 * format that cannot gain fields.
 *
 * Those that a page or an earlier package needs are apart: `StatsService`, `IndexStats`, `MissingIndexes` and
 * `ThreadStats`.
 */
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { databaseKindOf } from "@distri/rpc/calls/serviceNames"
import * as Service from "@distri/rpc/service/Service"
import { EngineServers } from "@distri/log/protocol/LogEngine"
import { Detailed as DetailedStatsSchema } from "./Stats.ts"
import { StatsService } from "./StatsService.ts"

/**
 * A group that holds only `StatsService`. Every node offers it.
 *
 * @category protocols
 */
export class PublicServices extends RpcGroup.make(StatsService) {}

/** Like `StatsService`, with more fields. @category services */
export class DetailedStats extends Service.make("distri/DetailedStats", {
  success: DetailedStatsSchema,
  repeat: "read",
  always: true
}) {}

/**
 * What the dashboard needs besides `DetailedStats`.
 *
 * @category services
 */
export class DashboardStats extends Service.make("distri/DashboardStats", {
  success: Schema.Struct({
    /**
     * The calls whose handler has ended in an error since the node started, without cancelled calls, streams and
     * long polls. `type` is the tag of a typed error, `ServiceFailed` for a defect, or `DeadlineExceeded`.
     */
    errors: Schema.Array(
      Schema.Struct({ service: Schema.String, type: Schema.String, count: Schema.Number })
    ),
    /** Whether the caller may use the services for workflows. Trying one would count as a refusal. */
    maySeeWork: Schema.Boolean,
    /** Present while a move holds the writes. It names the server only to a caller that may see the collections. */
    heldFor: Schema.optionalKey(Schema.String)
  }),
  repeat: "read",
  always: true
}) {}

/** Whether the service of this name belongs to Distri, and not to the application. @category predicates */
export const isBuiltIn = (name: string): boolean =>
  name.startsWith("distri/") ||
  databaseKindOf(name) !== undefined ||
  PublicServices.requests.has(name)

const Time = Schema.Struct({ party: Schema.String, service: Schema.String, ms: Schema.Number })

/**
 * What `distri stats` shows besides `Stats`. A *party* is who has asked for
 * some work, such as `user 17`. Only the operator learns of parties and collections (OB18).
 *
 * A later release may add words to `cause` and `limit`.
 *
 * @category services
 */
export class Diagnosis extends Service.make("distri/Diagnosis", {
  success: Schema.Struct({
    /** What the node does, while it starts or loads a snapshot. */
    loading: Schema.optionalKey(Schema.String),
    database: Schema.optionalKey(
      Schema.Struct({
        /** At 1, writes that add data are refused. */
        utilization: Schema.Number,
        isFull: Schema.optionalKey(Schema.Boolean),
        /** The nearest limit: `maxBytes`, `maxDocuments` or `memory`. */
        limit: Schema.String,
        documents: Schema.Number,
        bytes: Schema.Number,
        /** The memory of the results that are kept for retries. */
        resultBytes: Schema.Number,
        /** The largest collections. `bytes` includes `indexBytes`. */
        largest: Schema.Array(
          Schema.Struct({
            name: Schema.String,
            documents: Schema.Number,
            bytes: Schema.Number,
            indexBytes: Schema.Number
          })
        ),
        cure: Schema.String,
        /** At the current rate. Absent if the database is full or does not grow, and in a node's first minutes. */
        forecast: Schema.optionalKey(
          Schema.Struct({
            fullInMs: Schema.Number,
            /** Whether the node warns of it. */
            isSoon: Schema.Boolean,
            /** The one that grows fastest. Only for the operator. */
            collection: Schema.optionalKey(Schema.String)
          })
        )
      })
    ),
    /** The last ten that the node has seen, oldest first. `reason` is a sentence whose subject is `from`. */
    leaderChanges: Schema.Array(
      Schema.Struct({
        agoMs: Schema.Number,
        term: Schema.Number,
        from: Schema.String,
        to: Schema.String,
        /** `handedOver`, `blocked`, `lostMajority`, `disconnected`, `silent` or `unknown`. */
        cause: Schema.String,
        reason: Schema.String,
        leaderlessMs: Schema.Number
      })
    ),
    /** The last ten times for which the thread has served nothing for half a second or more, oldest first. */
    stalls: Schema.Array(
      Schema.Struct({
        agoMs: Schema.Number,
        ms: Schema.Number,
        /** `handler`, `gc`, `paused`, `starved`, `waiting` or `otherCode`. */
        cause: Schema.String,
        reason: Schema.String,
        service: Schema.optionalKey(Schema.String),
        party: Schema.optionalKey(Schema.String)
      })
    ),
    /** Who has had the thread in the last `windowMs`: the ten heaviest each. Only for the operator. */
    time: Schema.optionalKey(
      Schema.Struct({
        windowMs: Schema.Number,
        /** Each with the service on which it has spent the most. */
        parties: Schema.Array(Time),
        /** Each with its heaviest party. */
        services: Schema.Array(Time),
        /** The longest that one handler has held the thread, unless that is among the stalls. */
        longest: Schema.optionalKey(Time)
      })
    ),
    /** The five parties that hold the most subscriptions. Only for the operator. */
    subscribers: Schema.optionalKey(
      Schema.Array(Schema.Struct({ party: Schema.String, subscriptions: Schema.Number }))
    )
  }),
  repeat: "read",
  always: true
}) {}

/**
 * The servers as one node sees them. Null if its engine reports none, or if the caller may not use the database.
 *
 * @category services
 */
export class EngineStats extends Service.make("distri/EngineStats", {
  success: Schema.NullOr(EngineServers),
  repeat: "read",
  always: true
}) {}

/**
 * The fields of `IntegrityStatus`, and the digests that the nodes compare. Null if an engine keeps the documents.
 *
 * @category services
 */
export class ReplicaStats extends Service.make("distri/ReplicaStats", {
  success: Schema.NullOr(
    Schema.Struct({
      /** `ok`, `disputed`, `damaged`, or a word of a later release. */
      state: Schema.String,
      advice: Schema.optionalKey(Schema.String),
      alarms: Schema.Number,
      repairs: Schema.Number,
      /** The id of the log that the versions refer to. */
      log: Schema.String,
      digests: Schema.Array(Schema.Struct({ version: Schema.Number, digest: Schema.String }))
    })
  ),
  repeat: "read",
  always: true
}) {}

const Period = Schema.Struct({ fromMs: Schema.Number, toMs: Schema.Number })

/**
 * What a node has seen within the last minute. Only nodes that have files or a schedule of backups offer it.
 *
 * @category services
 */
export class StorageStats extends Service.make("distri/StorageStats", {
  success: Schema.Struct({
    /** The age of the newest verified backup. Null if the node knows none, and absent without a schedule. */
    backupAgeMs: Schema.optional(Schema.NullOr(Schema.Number)),
    /** Why the storage cannot be used, or that a backup has failed or is overdue. */
    problem: Schema.optional(Schema.String),
    /** The age of the oldest application write that is not in the storage, or 0. Absent without continuous backup. */
    archiveLagMs: Schema.optional(Schema.Number),
    /** The first and the last moment of this cloud that can be restored, in log time. Absent before its first backup. */
    restorable: Schema.optional(Period),
    /** The latest period within `restorable` that cannot be restored. */
    gap: Schema.optional(Period)
  }),
  repeat: "read",
  always: true
}) {}
