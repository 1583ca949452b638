/**
 * The viewer's side of a peer: implements `accessResource`, which decrypts another peer's resource and
 * consumes one of the grant's views.
 *
 * ```
 *   verify grant -> download and check file -> store nonce -> TakeView -> decrypt -> delete nonce
 * ```
 *
 * `TakeView` makes the cloud count the view, once per nonce, and return the secret share that decryption
 * needs. The steps that are likely to fail come before the view is counted (PE3). If the cloud's reply is
 * lost, or this process crashes, the next attempt finds the nonce on disk, and within 2 minutes gets the
 * same reply (PE2).
 */
import * as Effect from "effect/Effect"
import * as RcMap from "effect/RcMap"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import { Disk } from "@distri/log/storage/Disk"
import { type Folder, readFile, removeFile, replaceFile } from "@distri/log/storage/dataFolder"
import type { Success } from "@distri/rpc/service/Service"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import * as Envelope from "../Envelope.ts"
import * as Grant from "../Grant.ts"
import { hashParts, randomId, textOf, utf8 } from "../bytes.ts"
import { checkAccess } from "../peerOptions.ts"
import type { AccessError, AccessOptions, Viewed } from "../Operations.ts"
import { BadSignature, ContentReplaced, GrantUnusable, NoSuchResource } from "../PeerError.ts"
import { currentPeerLimits } from "../PeerLimits.ts"
import { PeerKeys } from "../PeerPlatform.ts"
import { FindGrant, grantEndedError, ListCatalog, TakeView } from "../Protocol.ts"
import { parseResourceName, RandomId } from "../Records.ts"
import * as Cache from "./cache.ts"
import type { Connections } from "./connections.ts"
import { download } from "./download.ts"
import { CloudCalls } from "./CloudCalls.ts"

export const make = Effect.fnUntraced(function* (
  viewer: PeerId,
  directory: string,
  connections: Connections
) {
  const { call } = yield* CloudCalls
  const { cloud: cloudName, exchange: exchangeKey } = yield* PeerKeys
  const cache = yield* Cache.open(`${directory}/cache`)
  const folder = { disk: yield* Disk, directory }
  const downloadPermits = yield* Semaphore.make((yield* currentPeerLimits).transfersMax)
  const locks = yield* RcMap.make({ lookup: (_resource: string) => Semaphore.make(1) })

  const view = Effect.fnUntraced(function* (
    owner: PeerId,
    name: string,
    grant: Success<typeof FindGrant>,
    options: AccessOptions
  ) {
    const { contentId: publishedContentId, status, terms: signedTerms } = grant
    const terms = yield* Grant.Terms.verify(signedTerms, owner, cloudName)
    if (terms.owner !== owner || terms.viewer !== viewer || terms.name !== name)
      return yield* new BadSignature({ kind: "grant" })

    const nonceFile = makeNonceFile(folder, `${hashParts(owner, name)}.nonce`)
    const removeLocalFiles = Effect.andThen(cache.remove(terms), nonceFile.remove)
    const pendingNonce = yield* nonceFile.read
    // With a pending nonce, continue even if the grant has ended: the interrupted attempt may have consumed
    // the last view.
    if (pendingNonce === undefined && status.state !== "active")
      return yield* Effect.andThen(removeLocalFiles, Effect.fail(grantEndedError(status.state)))

    const cachedEnvelope = yield* cache.get(terms)
    const isWithdrawn = publishedContentId === null
    if (cachedEnvelope === undefined && publishedContentId !== terms.contentId)
      return yield* isWithdrawn
        ? new NoSuchResource({ resource: name })
        : new ContentReplaced({ resource: name })
    const { file: envelope, path: fetchedVia } =
      cachedEnvelope === undefined
        ? yield* downloadPermits.withPermit(
            download({ cache, connections, signed: signedTerms, terms }, options)
          )
        : ({ file: cachedEnvelope, path: "local" } as const)

    const { remaining, share } = yield* call(TakeView, {
      grant: terms.id,
      nonce: pendingNonce ?? (yield* nonceFile.create)
    }).pipe(
      Effect.tapErrorTag(
        ["Exhausted", "Revoked", "Expired", "ContentReplaced", "NoSuchResource"],
        () => removeLocalFiles
      )
    )
    const bytes = yield* Grant.unwrap(terms, exchangeKey, share).pipe(
      Effect.flatMap((key) => Envelope.open(envelope, key)),
      Effect.mapError(() => new GrantUnusable({ owner: status.ownerName }))
    )
    yield* remaining === 0 ? removeLocalFiles : nonceFile.remove
    return { bytes, remaining, path: fetchedVia } satisfies Viewed
  })

  // One view of a resource at a time: concurrent views would share the nonce and the partial download.
  return Effect.fnUntraced(function* (owner: PeerId, rawName: string, options: AccessOptions = {}) {
    checkAccess(options)
    const name = yield* parseResourceName(rawName)
    const lock = yield* RcMap.get(locks, hashParts(owner, name))
    return yield* lock.withPermit(
      withGrant({ owner, viewer, name }, (grant) => view(owner, name, grant, options))
    )
  }, Effect.scoped)
})

/**
 * Looks up the grant and runs `use`. Retries once if `use` failed because the owner replaced the grant or
 * the resource meanwhile.
 */
const withGrant = Effect.fnUntraced(function* <A, R>(
  selector: { readonly owner: PeerId; readonly viewer: PeerId; readonly name: string },
  use: (grant: Success<typeof FindGrant>) => Effect.Effect<A, AccessError, R>
) {
  const { call } = yield* CloudCalls
  const { name, owner } = selector
  // If the resource does not exist, report that instead of the missing grant.
  const checkPublished = Effect.filterOrFail(
    call(ListCatalog, { owner, name }),
    ({ items }) => items.length > 0,
    () => new NoSuchResource({ resource: name })
  )
  const find = Effect.tapErrorTag(call(FindGrant, selector), "NoSuchGrant", () => checkPublished)
  const first = yield* find
  return yield* Effect.catchTag(use(first), ["NoSuchGrant", "ContentDamaged"], (error) =>
    Effect.flatMap(find, (latest) =>
      latest.status.id === first.status.id && latest.contentId === first.contentId
        ? Effect.fail(error)
        : use(latest)
    )
  )
})

const makeNonceFile = (folder: Folder, fileName: string) => ({
  read: Effect.map(readFile(folder, fileName), (bytes) => {
    const nonce = bytes && textOf(bytes)
    return Schema.is(RandomId)(nonce) ? nonce : undefined
  }),
  create: Effect.tap(randomId, (nonce) => replaceFile(folder, fileName, utf8(nonce))),
  remove: removeFile(folder, fileName)
})
