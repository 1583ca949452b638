/**
 * The viewer's side of a peer: implements `accessResource`, which uses one view of another peer's
 * resource.
 *
 * ```
 *   verify the grant -> download and check the file -> store a nonce -> take the view -> open -> forget the nonce
 * ```
 *
 * The steps that are likely to fail come before the view is counted (PE3). If the cloud's reply is lost,
 * or this process crashes, the next attempt finds the nonce on disk and gets the same reply (PE2).
 */
import * as Effect from "effect/Effect"
import * as RcMap from "effect/RcMap"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import { Client } from "../../client/Client.ts"
import { Disk } from "../../log/storage/Disk.ts"
import {
  type Folder,
  readFile,
  removeFile,
  replaceFile
} from "../../log/storage/internal/dataFolder.ts"
import type { Success } from "../../rpc/Service.ts"
import * as Envelope from "../Envelope.ts"
import * as Grant from "../Grant.ts"
import { keyOf, randomId, textOf, utf8 } from "../internal/bytes.ts"
import type { AccessError, AccessOptions, Viewed } from "../Operations.ts"
import { BadSignature, ContentReplaced, GrantUnusable, NoSuchResource } from "../PeerError.ts"
import type { PeerId } from "../../transport/PeerId.ts"
import { PeerLimits } from "../PeerLimits.ts"
import { PeerKeys } from "../PeerPlatform.ts"
import { errorOfEnd, FindGrant, ListCatalog, TakeView } from "../Protocol.ts"
import { RandomId, resourceName } from "../Records.ts"
import * as Cache from "./cache.ts"
import type { Connections } from "./connections.ts"
import { download } from "./download.ts"

export const make = Effect.fnUntraced(function* (
  viewer: PeerId,
  directory: string,
  connections: Connections
) {
  const { call } = yield* Client
  const { cloud, exchange } = yield* PeerKeys
  const cache = yield* Cache.open(`${directory}/cache`)
  const folder = { disk: yield* Disk, directory }
  const transfers = yield* Semaphore.make((yield* PeerLimits).transfersMax)
  const locks = yield* RcMap.make({ lookup: (_resource: string) => Semaphore.make(1) })

  const view = Effect.fnUntraced(function* (
    owner: PeerId,
    name: string,
    found: Success<typeof FindGrant>,
    options: AccessOptions
  ) {
    const { contentId, status, terms: signed } = found
    const terms = yield* Grant.Terms.verify(signed, owner, cloud)
    if (terms.owner !== owner || terms.viewer !== viewer || terms.name !== name)
      return yield* new BadSignature({ kind: "grant" })

    const nonce = nonceIn(folder, `${keyOf(owner, name)}.nonce`)
    const forget = Effect.andThen(cache.remove(terms), nonce.remove)
    const unanswered = yield* nonce.read
    // A view whose answer was lost may be the one that ended the grant.
    if (unanswered === undefined && status.state !== "active")
      return yield* Effect.andThen(forget, Effect.fail(errorOfEnd(status.state)))

    const cached = yield* cache.get(terms)
    if (cached === undefined && contentId !== terms.contentId)
      return yield* new (contentId === null ? NoSuchResource : ContentReplaced)({ resource: name })
    const { file, path } =
      cached === undefined
        ? yield* transfers.withPermit(download({ cache, connections, signed, terms }, options))
        : ({ file: cached, path: "local" } as const)

    const { remaining, share } = yield* call(TakeView, {
      grant: terms.id,
      nonce: unanswered ?? (yield* nonce.write)
    }).pipe(
      Effect.tapErrorTag(
        ["Exhausted", "Revoked", "Expired", "ContentReplaced", "NoSuchResource"],
        () => forget
      )
    )
    const bytes = yield* Grant.unwrap(terms, exchange, share).pipe(
      Effect.flatMap((key) => Envelope.open(file, key)),
      Effect.mapError(() => new GrantUnusable({ owner: status.ownerName }))
    )
    yield* remaining === 0 ? forget : nonce.remove
    return { bytes, remaining, path } satisfies Viewed
  })

  // One view of a resource at a time: concurrent views would share the nonce and the partial download.
  return Effect.fnUntraced(function* (owner: PeerId, given: string, options: AccessOptions = {}) {
    const name = yield* resourceName(given)
    const lock = yield* RcMap.get(locks, keyOf(owner, name))
    return yield* lock.withPermit(
      withGrant({ owner, viewer, name }, (found) => view(owner, name, found, options))
    )
  }, Effect.scoped)
})

/** Runs `use` once more if it has failed because the owner replaced the grant or the resource meanwhile. */
const withGrant = Effect.fnUntraced(function* <A, R>(
  which: { readonly owner: PeerId; readonly viewer: PeerId; readonly name: string },
  use: (found: Success<typeof FindGrant>) => Effect.Effect<A, AccessError, R>
) {
  const { call } = yield* Client
  const { name, owner } = which
  const isPublished = Effect.filterOrFail(
    call(ListCatalog, { owner, name }),
    ({ items }) => items.length > 0,
    () => new NoSuchResource({ resource: name })
  )
  const find = Effect.tapErrorTag(call(FindGrant, which), "NoSuchGrant", () => isPublished)
  const before = yield* find
  return yield* Effect.catchTag(use(before), ["NoSuchGrant", "ContentDamaged"], (error) =>
    Effect.flatMap(find, (now) =>
      now.status.id === before.status.id && now.contentId === before.contentId
        ? Effect.fail(error)
        : use(now)
    )
  )
})

const nonceIn = (folder: Folder, file: string) => ({
  read: Effect.map(readFile(folder, file), (bytes) => {
    const nonce = bytes && textOf(bytes)
    return Schema.is(RandomId)(nonce) ? nonce : undefined
  }),
  write: Effect.tap(randomId, (nonce) => replaceFile(folder, file, utf8(nonce))),
  remove: removeFile(folder, file)
})
