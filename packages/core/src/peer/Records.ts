/**
 * The schemas of the records that the cloud stores for peers: catalog entries, requests and grants.
 *
 * Their strings come from untrusted peers, so the schemas reject control characters, and names that could act
 * as paths. Both the node and the reading peer validate the records. The fields are a wire format.
 */
import { utf8Bytes } from "@distri/store/value/Canonical"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { isClientName } from "@distri/rpc/transport/Proof"
import { contentMaxBytes } from "./Envelope.ts"
import { InvalidName } from "./PeerError.ts"
import { PeerId } from "@distri/rpc/transport/PeerId"
import { sanitize } from "./pure/sanitize.ts"

const findNameIssue = (name: string): string | undefined => {
  if (name === "" || utf8Bytes(name) > 200) return "it must have 1 to 200 bytes"
  if (sanitize(name) !== name) return "it contains a control character"
  if (/[/\\]|^\.\.?$/.test(name)) return "it is a path; use the name of the file alone"
  return name === name.normalize() ? undefined : "it is not in Unicode form NFC"
}

/** 1 to 200 bytes in NFC, not a path, no control characters. @category schemas */
export const ResourceName = Schema.String.check(Schema.makeFilter(findNameIssue))

/** Normalizes a resource name to NFC, because macOS decomposes accents, and validates it. */
export const parseResourceName = (rawName: string): Effect.Effect<string, InvalidName> => {
  // A JavaScript caller may pass something other than a string.
  const name = String(rawName ?? "").normalize()
  const issue = findNameIssue(name)
  return issue === undefined ? Effect.succeed(name) : Effect.fail(new InvalidName({ issue }))
}

export const PeerName = Schema.String.check(
  Schema.makeFilter((name) => isClientName(name) || "it is not a valid peer name")
)

/** A viewer's message to the owner, sent with a request. */
export const Note = Schema.String.check(
  Schema.makeFilter(
    (note) =>
      (utf8Bytes(note) <= 500 && sanitize(note) === note) ||
      "a note has at most 500 bytes, and no control characters"
  )
)

/** How many times a viewer may access a resource. */
export const Views = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1_000_000 }))

/** 16 random bytes in hexadecimal. */
export const RandomId = Schema.String.check(Schema.isPattern(/^[\da-f]{32}$/))

/** @category schemas */
export const GrantId = RandomId.pipe(Schema.brand("@distri/core/peer/GrantId"))
/** @category models */
export type GrantId = typeof GrantId.Type

/** One version of a resource. `contentId` and `bytes` are the SHA-256 and the size of its envelope. */
export const Content = Schema.Struct({
  name: ResourceName,
  contentId: Schema.String.check(Schema.isPattern(/^[\da-f]{64}$/)),
  // An envelope adds 60 bytes: a header of 32, a nonce of 12 and a tag of 16.
  bytes: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: contentMaxBytes + 60 }))
})
export type Content = typeof Content.Type

/** A peer that has joined the cloud. @category schemas */
export const PeerInfo = Schema.Struct({ id: PeerId, name: PeerName })
/** @category models */
export type PeerInfo = typeof PeerInfo.Type

/** A resource that its owner has published. @category schemas */
export const CatalogEntry = Schema.Struct({ owner: PeerId, ownerName: PeerName, ...Content.fields })
/** @category models */
export type CatalogEntry = typeof CatalogEntry.Type

const parties = { owner: PeerId, ownerName: PeerName, viewer: PeerId, viewerName: PeerName }

/** A viewer's request for views of the resource `name`. @category schemas */
export const ResourceRequest = Schema.Struct({
  id: Schema.String,
  ...parties,
  name: ResourceName,
  views: Views,
  note: Note,
  /** There is no state for a granted request, because the grant deletes the request. */
  state: Schema.Literals(["open", "denied"])
})
/** @category models */
export type ResourceRequest = typeof ResourceRequest.Type

/** A grant of `limit` views of the resource `name`. @category schemas */
export const GrantStatus = Schema.Struct({
  id: GrantId,
  ...parties,
  name: ResourceName,
  limit: Views,
  used: Schema.Natural,
  /** The views left. 0 unless `state` is `active`. */
  remaining: Schema.Natural,
  state: Schema.Literals(["active", "exhausted", "revoked", "expired"]),
  /** `null` if the grant never expires. */
  expires: Schema.NullOr(Schema.DateTimeUtcFromMillis)
})
/** @category models */
export type GrantStatus = typeof GrantStatus.Type

/**
 * One event of a watched list. A `list` event carries all items. It comes first, and again if the reader
 * falls so far behind that the nodes no longer have the changes it missed. The other events report that one
 * item was added (`entered`), updated (`changed`) or removed (`left`).
 *
 * @category models
 */
export type ListChange<A> =
  | { readonly kind: "list"; readonly items: ReadonlyArray<A> }
  | { readonly kind: "entered" | "changed" | "left"; readonly item: A }

/**
 * Emits each item that is in a list, and then each one that enters it or changes. After a repeated `list`
 * event, emits all items again.
 *
 * @category combinators
 */
export const eachItem = <A, E>(changes: Stream.Stream<ListChange<A>, E>): Stream.Stream<A, E> =>
  changes.pipe(
    Stream.filter(({ kind }) => kind !== "left"),
    Stream.map((change) => (change.kind === "list" ? change.items : [change.item])),
    Stream.flattenIterable
  )
