/**
 * Defines `UpdateInfo`, the status report that each node publishes about itself. It is a wire format.
 *
 * Reports are used to route requests. They carry no documents, and never affect the database, its membership
 * or its votes (CL4). They come from the network, so every field is bounded, and the receiver drops a report
 * that does not decode.
 *
 * **Gotchas**
 *
 * - The constructor validates too, and throws if the report is too large. `UpdateInfo.truncated` shortens the
 *   report instead.
 * - Do not add getters to the class: equality checks read them all.
 * - `clock` is the exception: a leader checks its own by it (RL24). The receiver measures a report's age on
 *   its own clock.
 */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"

/** A node's role in the replicated log. A `replica` copies the log but is not a Raft member. */
export const LogRole = Schema.Literals(["leader", "voter", "learner", "replica"])
export type LogRole = typeof LogRole.Type

/** How large a report may be, as JSON. */
export const reportMaxBytes = 65_536

const collectionsMax = 1_000
const servicesMax = 1_000

/** A measure of load. The limit keeps placement's score, which multiplies such values, finite. */
const Amount = Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1e12 }))
const Count = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER }))
const Name = Schema.String.check(Schema.isBetweenLength(1, 256))

/**
 * The name of a node in the cloud: up to 128 letters, digits and `. _ : @ [ ] -`, so that it is
 * safe in a log line.
 *
 * @category schemas
 */
export const NodeId = Schema.String.check(Schema.isPattern(/^[\w.:@[\]-]{1,128}$/)).pipe(
  Schema.brand("NodeId")
)
/** @category models */
export type NodeId = typeof NodeId.Type

/**
 * The start time of the process, in ms on its own clock. Orders the restarts of one node. Unrelated to the
 * incarnation in a Raft member id, which identifies the node's storage.
 *
 * @category schemas
 */
export const Incarnation = Count.pipe(Schema.brand("Incarnation"))
/** @category models */
export type Incarnation = typeof Incarnation.Type

/**
 * A node's lifecycle state. Only a `ready` node gets requests. No node reports `joining`; the value remains
 * because the wire format and the schema of the service `Stats` include it.
 *
 * @category schemas
 */
export const NodeState = Schema.Literals([
  "starting",
  "joining",
  "catchingUp",
  "ready",
  "draining",
  "stopped",
  "failed"
])
/** @category models */
export type NodeState = typeof NodeState.Type

/**
 * How busy a node is.
 *
 * - `inFlight`: running handlers. `queued`: accepted requests that have not started.
 * - `eventLoopP99Ms`: 99th percentile of the event loop's delay. `heapRatio`: used heap / limit.
 *
 * @category schemas
 */
export const LoadInfo = Schema.Struct({
  inFlight: Amount,
  queued: Amount,
  eventLoopP99Ms: Amount,
  heapRatio: Amount
})
/** @category models */
export type LoadInfo = typeof LoadInfo.Type

/**
 * A service the node offers. `meanMs`: mean time of its handler; 0 before the first call. `fingerprint`:
 * a hash of its schemas. `repeat`: whether a call may be retried (`Repeat` in `Access.ts`).
 */
export const ServiceInfo = Schema.Struct({
  name: Name,
  fingerprint: Schema.String.check(Schema.isMaxLength(128)),
  repeat: Schema.Literals(["read", "pure", "keyed", "once"]),
  meanMs: Amount
})
export type ServiceInfo = typeof ServiceInfo.Type

/**
 * A collection as this node holds it. `version`: index of the last log entry that changed it.
 *
 * @category schemas
 */
export const CollectionInfo = Schema.Struct({
  name: Name,
  documents: Count,
  bytes: Count,
  version: Count
})
/** @category models */
export type CollectionInfo = typeof CollectionInfo.Type

/** Whether a report lists the service. A node that has just started lists none. */
export const offers = (
  { services }: Pick<UpdateInfo, "services">,
  { _tag }: { readonly _tag: string }
): boolean => services.some(({ name }) => name === _tag)

const jsonBytesOf = (value: unknown) => new TextEncoder().encode(JSON.stringify(value)).length

interface Lists {
  readonly services: ReadonlyArray<ServiceInfo>
  readonly collections?: ReadonlyArray<CollectionInfo> | undefined
}

/** More than the fields outside the lists take as JSON, and more than an item does without its texts. */
const [restMaxBytes, itemMaxBytes] = [4096, 128]

/** A UTF-16 code unit takes at most 6 bytes, so most reports need not be written as JSON to be measured. */
const fitsInReport = (report: Lists) => {
  let bytes = restMaxBytes
  for (const { fingerprint, name } of report.services)
    bytes += itemMaxBytes + 6 * (name.length + fingerprint.length)
  for (const { name } of report.collections ?? []) bytes += itemMaxBytes + 6 * name.length
  return bytes <= reportMaxBytes || jsonBytesOf(report) <= reportMaxBytes
}

const withoutMeanTimes = <A extends { readonly services: ReadonlyArray<ServiceInfo> }>(
  info: A
): A => ({
  ...info,
  services: info.services.map((service) => ({ ...service, meanMs: 0 }))
})

const Fields = Schema.Struct({
  node: NodeId,
  /** Where to dial the node: printable ASCII. */
  address: Schema.String.check(Schema.isPattern(/^[\x21-\x7e]{1,256}$/)),
  incarnation: Incarnation,
  /** Orders the reports of one incarnation; counts from 0. */
  seq: Count,
  state: NodeState,
  role: LogRole,
  /** Index of the last log entry this node applied. */
  version: Count,
  load: LoadInfo,
  /** The node's weight in placement. By default the number of cores. */
  capacity: Schema.Finite.check(Schema.isBetween({ minimum: 0.001, maximum: 100_000 })),
  services: Schema.Array(ServiceInfo).check(Schema.isMaxLength(servicesMax)),
  /** Absent if unchanged since the previous report, or if the receiver may not see them. */
  collections: Schema.optionalKey(
    Schema.Array(CollectionInfo).check(Schema.isMaxLength(collectionsMax))
  ),
  /** The protocol versions that the node supports. */
  protocol: Schema.Struct({ min: Count, max: Count }).check(
    Schema.makeFilter(({ max, min }) => min <= max || "min must not be above max")
  ),
  /** The wall clock when the report was made, in ms. */
  clock: Count,
  /**
   * A hash of the database at log index `index`. If two nodes report different hashes for one index, they
   * have diverged. Absent in a `redacted` report.
   */
  digest: Schema.optionalKey(
    Schema.Struct({ index: Count, value: Schema.String.check(Schema.isMaxLength(128)) })
  )
}).check(
  Schema.makeFilter((info) => fitsInReport(info) || `a report has at most ${reportMaxBytes} bytes`)
)

/**
 * The report of one node about itself.
 *
 * @category schemas
 */
export class UpdateInfo extends Schema.Class<UpdateInfo>("UpdateInfo")(Fields) {
  /**
   * Builds a report within the size limit, so that a node with many collections or services can still report.
   * Keeps as many of the most recently changed collections as fit. If the services alone exceed the limit,
   * sets their mean times to 0, which is shorter as JSON. Throws if the report is still too large, or if it
   * is too large and `collections` is absent.
   */
  static truncated(info: typeof Fields.Type): UpdateInfo {
    const { collections, ...otherFields } = info
    if (collections === undefined || (collections.length <= collectionsMax && fitsInReport(info))) {
      return new UpdateInfo(info)
    }
    const base = fitsInReport({ ...otherFields, collections: [] })
      ? otherFields
      : withoutMeanTimes(otherFields)
    let freeBytes = reportMaxBytes - jsonBytesOf({ ...base, collections: [] })
    const recent = collections.toSorted((a, b) => b.version - a.version).slice(0, collectionsMax)
    const kept: Array<CollectionInfo> = []
    for (const collection of recent) {
      freeBytes -= jsonBytesOf(collection) + ",".length
      if (freeBytes < 0) break
      kept.push(collection)
    }
    return new UpdateInfo({ ...base, collections: kept })
  }

  /**
   * A string that differs between two reports if the change is worth sending. Covers only the state, role,
   * version and the numbers of services and requests.
   */
  static contentKey({
    load,
    role,
    services,
    state,
    version
  }: Pick<UpdateInfo, "load" | "role" | "services" | "state" | "version">): string {
    return `${state} ${role} ${version} ${services.length} ${load.inFlight} ${load.queued}`
  }

  /**
   * A string that differs between two reports if the change affects routing. Includes the role, because
   * writes go to the leader.
   */
  static readonly routingKey: (info: UpdateInfo) => string = memoize(
    ({ incarnation, node, role, services, state }: UpdateInfo) =>
      `${node} ${incarnation} ${state} ${role} ${services.length}`
  )

  /** The same report without `collections`, for a receiver that has them already or may not see them. */
  static withoutCollections(info: UpdateInfo): UpdateInfo {
    const { collections: _, ...rest }: typeof Fields.Type = info
    // The remaining fields are already validated.
    return new UpdateInfo(rest, { disableChecks: true })
  }

  /** The report for unauthenticated clients: only the given services, and no collections or digest. */
  static redacted(info: UpdateInfo, services: ReadonlyArray<ServiceInfo>): UpdateInfo {
    const { collections: _, digest: __, ...rest }: typeof Fields.Type = info
    return new UpdateInfo({ ...rest, services }, { disableChecks: true })
  }
}
