/** The requests that a transaction sends to the node that serves it. The schemas are wire formats. */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Read, UserOperation } from "@distri/store/command/Command"
import { Preview } from "@distri/store/command/Result"
import type { WriteError } from "./DatabaseError.ts"
import type { Documents } from "./Documents.ts"

/** A version of the database that the node at the address `home` keeps for transactions. */
export const SnapshotRef = Schema.Struct({ home: Schema.String, id: Schema.String })
export type SnapshotRef = typeof SnapshotRef.Type

/** A gateway names itself as the home of every snapshot. */
export const isFromGateway = ({ snapshot }: PreviewReply): boolean => snapshot.home === "gateway:0"

/** Asks for a dry run of `write`, followed by `read`. */
export const PreviewRequest = Schema.Struct({
  write: Schema.optionalKey(UserOperation),
  read: Schema.optionalKey(Read),
  /** The version to run on, as named by an earlier reply. Default: the latest version. */
  snapshot: Schema.optionalKey(SnapshotRef),
  /** If true, the preview does not wait for advisory locks (`Reservation`), as when the caller holds one. */
  isReserved: Schema.optionalKey(Schema.Boolean)
})
export type PreviewRequest = typeof PreviewRequest.Type

export const PreviewReply = Schema.Struct({ ...Preview.fields, snapshot: SnapshotRef })
export type PreviewReply = typeof PreviewReply.Type

/** The maximum number of keys in a reservation. */
export const keysMax = 32
/** The maximum of `leaseMs`, the time after which a granted reservation expires. */
export const leaseMaxMs = 5000

/**
 * Begins the name of a shared reservation, which does not wait for other shared ones. Part of the wire.
 */
export const sharedPrefix = "shared/"

const Name = Schema.String.check(Schema.isMaxLength(256))

/**
 * Requests an advisory lock on documents (`collection/id`) or whole collections (`collection/`). Empty `keys`
 * release the lock. Without `transaction`, the id of the holder, the request only waits for existing locks: with a
 * `leaseMs` of 0 for all turns of their holders, and otherwise for the current ones.
 */
export const Reservation = Schema.Struct({
  transaction: Schema.optionalKey(Name),
  keys: Schema.Array(Name).check(Schema.isMaxLength(keysMax)),
  leaseMs: Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: leaseMaxMs }))
})
export type Reservation = typeof Reservation.Type

/** The reservation keys of a request: what its read depends on, or without a read, what it updates. */
export const keysOf = ({ read, write }: PreviewRequest): ReadonlyArray<string> => {
  if (read !== undefined) return [keyOf(read.collection, read.filter["_id"])]
  const operations = write?._tag === "Batch" ? write.operations : [write]
  return operations.flatMap((operation) => {
    if (operation?._tag === "UpdateDocument") return [keyOf(operation.collection, operation.id)]
    if (operation?._tag === "UpdateDocuments")
      return [keyOf(operation.collection, operation.filter["_id"])]
    return []
  })
}

/** The key of the document, or of the whole collection if `id` is not a string. */
const keyOf = (collection: string, id: unknown) =>
  `${collection}/${typeof id === "string" ? id : ""}`

/** The key of the whole collection that `key` belongs to. */
export const collectionKeyOf = (key: string): string => key.slice(0, key.indexOf("/") + 1)

/** What the serving node does for a transaction. */
export interface PreviewHost<E = never> {
  /** Fails with a conflict if the snapshot is no longer kept. */
  readonly preview: (
    request: PreviewRequest,
    timeout: Duration.Input
  ) => Effect.Effect<PreviewReply, WriteError | E>
  /** Waits until the reservation is granted. Never fails, because reservations are only advisory. */
  readonly reserve: (reservation: Reservation) => Effect.Effect<void>
}

/** What a transaction needs in order to run: a host, and `execute` for the commit. */
export interface Backend<E = never> extends PreviewHost<E>, Pick<Documents<E>, "execute"> {
  /**
   * Waits for the leader's existing reservations of `keys`. A node makes its reservations on the leader if it
   * can, whereas a preview waits only for those on the node that runs it. Absent on a client.
   */
  readonly awaitReserved?: (keys: ReadonlyArray<string>) => Effect.Effect<unknown>
}
