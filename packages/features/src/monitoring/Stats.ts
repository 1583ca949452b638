/**
 * Describes what a node reports about its work.
 *
 * Every node answers Stats even while it starts, drains or is overloaded (CL11). The numbers obey two
 * equations at every moment (CL21): `received = accepted + sum of refused`, and `accepted = completed +
 * failed + cancelled + handedBack + queued + running`.
 */
import * as Schema from "effect/Schema"
import { CollectionInfo, LoadInfo, LogRole, NodeId, NodeState } from "@distri/rpc/wire/UpdateInfo"

/**
 * The reply of the service `Stats`. A wire format that cannot gain fields; see `Detailed`.
 *
 * - `received`: requests for the application's services and the database, counted on the node that got them.
 * - `accepted`: the admitted requests. `refused`: the rejected ones, by reason.
 * - `completed`: ended with a result or a typed error. `failed`: ended in a defect, at the deadline, or by a
 *   forced stop.
 * - `cancelled`: cancelled by the caller. `handedBack`: queued requests and long polls that a drain ended,
 *   so that the client tries another node.
 * - `outages`: how often the node stopped being `ready`, other than to drain.
 * - `taskTimeMs`: handler time of the completed requests, except long polls and streams.
 *
 * @category schemas
 */
export class Stats extends Schema.Class<Stats>("Stats")({
  node: NodeId,
  address: Schema.String,
  /** The start time of the process, in ms. Unrelated to the incarnation in a member's id. */
  incarnation: Schema.Number,
  /** The version of Distri that the node runs. */
  release: Schema.String,
  state: NodeState,
  /** This node's role in the log. Like `leader`, `term` and `voters`, it is what this node last knew. */
  role: LogRole,
  /** Absent while this node knows no leader. */
  leader: Schema.optionalKey(Schema.String),
  term: Schema.Number,
  voters: Schema.Array(Schema.String),
  /**
   * How many more voters can fail before writes stop. Negative if writes have stopped. A voter counts if it
   * replies, keeps up with the log and has room on its disk. Other nodes repeat the leader's number, and
   * report 0 while they have none.
   */
  survives: Schema.Number,
  uptimeMs: Schema.Number,
  received: Schema.Number,
  accepted: Schema.Number,
  completed: Schema.Number,
  failed: Schema.Number,
  cancelled: Schema.Number,
  handedBack: Schema.Number,
  refused: Schema.Record(Schema.String, Schema.Number),
  queued: Schema.Number,
  running: Schema.Number,
  outages: Schema.Number,
  taskTimeMs: Schema.Number,
  /** Open connections of clients. */
  connections: Schema.Number,
  /**
   * The requests completed since the node started, and their handler times. Omits the services with the
   * option `always`, such as `Stats` itself.
   */
  services: Schema.Array(
    Schema.Struct({
      name: Schema.String,
      completed: Schema.Number,
      p50Ms: Schema.Number,
      p99Ms: Schema.Number
    })
  ),
  load: LoadInfo,
  /** The node's relative weight in placement. */
  capacity: Schema.Number,
  /** Database version: the index of the last log entry this node applied. */
  version: Schema.Number,
  /** A hash of the database, equal on all nodes at the same version. `damaged` while the node repairs it. */
  digest: Schema.String,
  /** Where an acknowledged log entry is stored: `memory`, `os` (written but not synced) or `disk`. */
  durability: Schema.String,
  collections: Schema.Array(CollectionInfo)
}) {}

/** The `digest` of a node whose replica differs, until it is repaired. @category constants */
export const damagedDigest = "damaged"

/**
 * Whether the node uses an external engine: other servers keep its log, which then has a term but no voters.
 * `survives` counts those servers instead.
 *
 * @category getters
 */
export const usesExternalEngine = ({ term, voters }: Stats): boolean =>
  term > 0 && voters.length === 0

/**
 * `Stats` with more fields. They are separate because the schema of `Stats` is a wire format.
 *
 * @category schemas
 */
export const Detailed = /* @__PURE__ */ (() =>
  // In a function, so that a page can leave it out.
  Schema.Struct({
    stats: Stats,
    /** The name of the cloud. */
    cluster: Schema.String,
    /** The `Overloaded` refusals, by the limit that was reached. */
    overloaded: Schema.Record(Schema.String, Schema.Number),
    /** The handler times of the last 30 to 60 s, for the services that were called. */
    latencies: Schema.Array(
      Schema.Struct({ name: Schema.String, p50Ms: Schema.Number, p99Ms: Schema.Number })
    )
  }))()
/** @category models */
export type Detailed = typeof Detailed.Type

/**
 * Finds the leader. A deposed leader may still report that role, so the highest term decides.
 *
 * @category combinators
 */
export const leaderOf = (all: ReadonlyArray<Stats>): Stats | undefined =>
  all.filter(({ role }) => role === "leader").toSorted((a, b) => b.term - a.term)[0]

/**
 * The growth of a counter per second, by the node's own clock. Undefined without an earlier sample of the
 * same process.
 *
 * @category combinators
 */
export const rate = (
  earlierSamples: ReadonlyArray<Stats>,
  current: Stats,
  counter: (stats: Stats) => number
): number | undefined => {
  const earlier = earlierSamples.find(
    ({ incarnation, node }) => node === current.node && incarnation === current.incarnation
  )
  if (earlier === undefined) return undefined
  const elapsedMs = Math.max(1, current.uptimeMs - earlier.uptimeMs)
  return (1000 * (counter(current) - counter(earlier))) / elapsedMs
}

/**
 * Formats the stats of one node as text for people.
 *
 * @category formatting
 */
export const render = (stats: Stats): string => {
  // Long polls and streams add nothing to `taskTimeMs`. Only their percentiles stay 0 once they complete.
  const timedCount = stats.services
    .filter(({ p50Ms }) => p50Ms > 0)
    .reduce((sum, { completed }) => sum + completed, 0)
  const averageMs = timedCount === 0 ? 0 : stats.taskTimeMs / timedCount
  const refusals = Object.entries(stats.refused)
    .map(([reason, count]) => `${count} ${reason}`)
    .join(", ")
  const lines: ReadonlyArray<readonly [string, string]> = [
    ["Requests Received", String(stats.received)],
    ["Accepted Requests", String(stats.accepted)],
    ["Completed Tasks", String(stats.completed)],
    ["Refused", refusals || "0"],
    ["Server Fails", `${stats.outages} outages, ${stats.failed} failed tasks`],
    ["Cancelled / Handed Back", `${stats.cancelled} / ${stats.handedBack}`],
    ["Total Task Time", `${(stats.taskTimeMs / 1000).toFixed(2)} s`],
    ["Avg Completion Time", `${averageMs.toFixed(2)} ms`],
    ...stats.services
      .filter(({ completed }) => completed > 0)
      .map(
        ({ completed, name, p50Ms, p99Ms }) =>
          [
            `  ${name}`,
            // Streams are not timed.
            p99Ms === 0
              ? `${completed}`
              : `${completed} (p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms)`
          ] as const
      ),
    ["DB Version", `${stats.version} (${stats.role}, ${stats.durability})`],
    ...(stats.digest === damagedDigest
      ? [
          [
            "DB Replica",
            "differs, and serves nothing until it is repaired: see the node's log"
          ] as const
        ]
      : []),
    ["DB Voters", describeVoters(stats)],
    ...(stats.collections.length === 0
      ? [["DB Data", "no collections, or hidden from this caller"] as const]
      : stats.collections.map(
          ({ documents, name }) => ["DB Data", `${name}: ${documents} entries`] as const
        ))
  ]
  return [
    `${stats.node} (${stats.state}, up ${(stats.uptimeMs / 1000).toFixed(1)} s, release ${stats.release})`,
    ...lines.map(([label, value]) => `  ${`${label}:`.padEnd(25)} ${value}`)
  ].join("\n")
}

const describeVoters = (stats: Stats): string => {
  const faultTolerance = describeFaultTolerance(stats.survives)
  // It knows only the past of its log, and nothing of who answers.
  const isStarting = stats.state === "starting" || stats.state === "catchingUp"
  if (stats.voters.length > 0 && isStarting)
    return `${stats.voters.length}, as far as it has read its log`
  if (stats.voters.length > 0) return `${stats.voters.length}, ${faultTolerance}`
  const reason = usesExternalEngine(stats)
    ? `the log is on the servers of an engine, ${faultTolerance}`
    : "the node has found no cloud yet, and logs the seeds that did not answer"
  return `none: ${reason}`
}

const describeFaultTolerance = (survives: number): string =>
  survives < 0
    ? "too few of them answer and have room: writes wait"
    : survives === 0
      ? "none of them may be lost"
      : `${survives} of them may be lost`
