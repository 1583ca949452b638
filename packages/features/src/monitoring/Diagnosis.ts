/** Defines the service that says why a node is slow. It is apart, because `Stats` cannot gain fields. */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"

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
