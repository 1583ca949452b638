/**
 * The owner's side of a peer: publishes its resources, grants views of them, and serves their files.
 *
 * Errors name the methods of `Peer` that these functions implement: `publishInfo`, `grantResource` and
 * `updatePermissions`.
 */
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import * as Verdict from "@distri/rpc/base/Verdict"
import type { FindIssue } from "@distri/rpc/base/Options"
import { PeerIdentity } from "@distri/rpc/request/Access"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import { Overloaded } from "@distri/rpc/request/RpcError"
import type { Payload } from "@distri/rpc/service/Service"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import * as Grant from "../Grant.ts"
import { randomId } from "../bytes.ts"
import { findInChange, findInGrant, findInPublish } from "../peerOptions.ts"
import type {
  GrantChange,
  GrantOptions,
  Published,
  PublishOptions,
  ResourceSource
} from "../Operations.ts"
import {
  BadSignature,
  ContentDamaged,
  InvalidName,
  NoSuchGrant,
  NoSuchResource
} from "../PeerError.ts"
import { PeerKeys } from "../PeerPlatform.ts"
import * as Protocol from "../Protocol.ts"
import { type Content, GrantId, parseResourceName } from "../Records.ts"
import { streamPages } from "./lists.ts"
import type { OwnFiles } from "./ownFiles.ts"
import { CloudCalls } from "./CloudCalls.ts"

export interface Owner {
  readonly id: PeerId
  readonly files: OwnFiles
}

/**
 * Writes the new files, then updates the catalog (the cloud's list of resources), then deletes unused
 * files. In this order, every catalog entry is readable at all times (PE11).
 */
export const publish = Effect.fnUntraced(function* (
  { files, id }: Owner,
  resources: ReadonlyArray<ResourceSource>,
  options: PublishOptions = {}
) {
  yield* checkOptions("publishInfo", options, findInPublish)
  const keep = (name: string) => {
    const isKept: unknown = options.keep?.(name)
    if (Verdict.slipOf(isKept) === undefined && !Effect.isEffect(isKept)) return isKept
    const cure = "it has to return true or false at once"
    throw Verdict.errorOf("keep of publishInfo", { what: Verdict.describe(isKept), cure })
  }
  const { call } = yield* CloudCalls
  const desired = new Map<string, Content>()
  for (const [name, bytes] of yield* validateResources(resources))
    desired.set(name, yield* files.put(name, bytes))

  const changed = new Set<string>()
  const removed = new Set<string>()
  /** Publishes one batch of changes. Returns whether the catalog is up to date. */
  const publishBatch = Effect.gen(function* () {
    const { edition: catalogVersion } = yield* call(Protocol.FindPeer, id)
    const catalog = yield* Stream.runCollect(
      streamPages((after) => call(Protocol.ListCatalog, { owner: id, after }))
    )
    const listedContentIds = new Set(catalog.map(({ contentId }) => contentId))
    const remove = catalog
      .map(({ name }) => name)
      .filter((name) => !desired.has(name) && !keep(name))
      .slice(0, Protocol.publishBatchMax)
    // The same bytes under two names have two content ids, so an id also identifies the name.
    const put = [...desired.values()]
      .filter(({ contentId }) => !listedContentIds.has(contentId))
      .slice(0, Protocol.publishBatchMax)
    const isUpToDate = put.length + remove.length === 0
    const unusedFiles = isUpToDate ? yield* files.listUnused(listedContentIds) : []
    if (isUpToDate && unusedFiles.length === 0) return true
    for (const { name } of put) changed.add(name)
    for (const name of remove) removed.add(name)
    // Publish even if only files remain to delete: that increments the catalog's version, so the
    // cloud rejects a delayed call that would list one of those files.
    yield* call(Protocol.Publish, { edition: catalogVersion, put, remove })
    yield* Effect.forEach(unusedFiles, files.remove)
    return isUpToDate
  })
  yield* Effect.repeat(retryOnConflict(publishBatch), { until: (isUpToDate) => isUpToDate })
  return { changed: [...changed], removed: [...removed] } satisfies Published
})

const validateResources = Effect.fnUntraced(function* (resources: ReadonlyArray<ResourceSource>) {
  if (
    !Array.isArray(resources) ||
    !resources.every((resource) => Predicate.isUint8Array(resource?.bytes))
  )
    return yield* invalidPayload(
      "publishInfo",
      'it takes a list like [{ name: "cat.jpg", bytes }], with a Uint8Array as bytes'
    )
  const byName = new Map<string, Uint8Array>()
  for (const resource of resources) {
    const name = yield* parseResourceName(resource.name)
    if (byName.has(name)) return yield* new InvalidName({ issue: `"${name}" is given twice` })
    byName.set(name, resource.bytes)
  }
  return byName
})

/**
 * Encrypts the resource's key for `viewer`, stores the signed grant, and returns its id. With `views` 0,
 * denies the viewer's request instead.
 */
export const grant = Effect.fnUntraced(function* (
  { files, id: owner }: Owner,
  viewer: PeerId,
  rawName: string,
  views: number,
  options: GrantOptions = {}
) {
  const { expires = null } = yield* checkOptions("grantResource", options, findInGrant)
  const { call } = yield* CloudCalls
  const ownKeys = yield* PeerKeys
  const name = yield* parseResourceName(rawName)
  if (views === 0) return yield* Effect.as(call(Protocol.DenyRequest, { viewer, name }), undefined)
  const expiresMs = yield* parseExpiryMs("grantResource", expires)
  const findPreviousGrantId = call(Protocol.FindGrant, { owner, viewer, name }).pipe(
    Effect.map(({ status }) => status.id),
    Effect.catchTag("NoSuchGrant", () => Effect.succeed(null))
  )

  return yield* retryOnConflict(
    Effect.gen(function* () {
      const replaces = yield* findPreviousGrantId
      const [entry] = (yield* call(Protocol.ListCatalog, { owner, name })).items
      if (entry?.name !== name) return yield* new NoSuchResource({ resource: name })
      const contentKey = files.keyOf(entry)
      if (contentKey === undefined) return yield* new ContentDamaged({ resource: name })
      const { card } = yield* call(Protocol.FindPeer, viewer)
      const { exchange: viewerKey } = yield* Grant.Card.verify(card, viewer, ownKeys.cloud)

      const { bytes, contentId } = entry
      const subject = { id: GrantId.make(yield* randomId), owner, viewer, name, contentId, bytes }
      const { share, ...wrappedKey } = yield* Grant.wrap(subject, contentKey, viewerKey).pipe(
        Effect.mapError(() => new BadSignature({ kind: "card" }))
      )
      const terms = yield* Grant.Terms.sign(ownKeys, {
        ...subject,
        ...wrappedKey,
        views,
        expiresMs
      }).pipe(Effect.mapError(({ message }) => invalidPayload("grantResource", message)))
      yield* call(Protocol.CreateGrant, { terms, share, replaces })
      return subject.id
    })
  )
})

export const updateGrant = Effect.fnUntraced(function* (id: GrantId, change: GrantChange) {
  const { expires, revoke, views } = yield* checkOptions("updatePermissions", change, findInChange)
  const { call } = yield* CloudCalls
  const expiresMs =
    expires === undefined ? undefined : yield* parseExpiryMs("updatePermissions", expires)
  return yield* retryOnConflict(
    Effect.flatMap(call(Protocol.FindGrant, id), ({ changes: changeCount }) =>
      call(Protocol.ChangeGrant, { grant: id, changes: changeCount, views, expiresMs, revoke })
    )
  )
})

/**
 * Serves a byte range of a file. The caller presents a grant signed by this peer, so the cloud is not
 * consulted.
 */
export const readChunk = Effect.fnUntraced(function* (
  { files, id }: Owner,
  { length, offset, terms }: Payload<typeof Protocol.ReadResource>
) {
  const { cloud } = yield* PeerKeys
  const caller = yield* PeerIdentity
  const { contentId, name, viewer } = yield* Effect.mapError(
    Grant.Terms.verify(terms, id, cloud),
    () => new NoSuchGrant()
  )
  if (caller._tag !== "Client" || caller.id !== viewer) return yield* new NoSuchGrant()
  return yield* Effect.mapError(
    files.read(contentId, offset, length),
    () => new ContentDamaged({ resource: name })
  )
})

const isConflict = (error: unknown) => error instanceof Protocol.Conflict

/**
 * Runs a read-modify-write again if the cloud rejects it because of a concurrent change. When the retries are
 * used up, fails with `Overloaded`.
 */
const retryOnConflict = <A, E, R>(write: Effect.Effect<A, E, R>) =>
  Effect.retry(write, {
    while: isConflict,
    schedule: Schedule.jittered(Schedule.spaced("50 millis")),
    times: 50
  }).pipe(
    Effect.mapError((error) =>
      isConflict(error)
        ? new Overloaded({ reason: "queue", retryAfterMs: 1000 })
        : (error as Exclude<E, Protocol.Conflict>)
    )
  )

/** A bare `Date` or number in place of `{ expires }` has no unknown name, and would be ignored. */
const checkOptions = <A extends object>(method: string, options: A, findIssue: FindIssue) => {
  const isPlain = Predicate.isObject(options) && !Predicate.isDate(options)
  const issue = isPlain ? findIssue(options) : "its options are an object, such as { expires }"
  return issue === undefined
    ? Effect.succeed<A>(options)
    : Effect.fail(invalidPayload(method, issue))
}

const invalidPayload = (method: string, issue: string) =>
  new InvalidPayload({ service: method, issue })

const parseExpiryMs = (method: string, time: DateTime.DateTime | Date | null) => {
  if (time === null) return Effect.succeed(null)
  // Reject strings and numbers: a duration would be misread as a time long ago.
  const parsed =
    DateTime.isDateTime(time) || Predicate.isDate(time) ? DateTime.make(time) : Option.none()
  return Option.isSome(parsed)
    ? Effect.succeed(DateTime.toEpochMillis(parsed.value))
    : Effect.fail(invalidPayload(method, "expires takes a Date or a DateTime, or null for never"))
}
