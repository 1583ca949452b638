/**
 * Fetches an encrypted resource from its owner, one byte range ("piece") per request.
 *
 * Pieces are appended to a partial file on disk, so a download resumes after a disconnect or restart. The
 * owner is not trusted: the file is accepted only if it matches the hash in the grant.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type { DiskFile } from "../../log/storage/Disk.ts"
import type { Terms } from "../Grant.ts"
import type { AccessOptions, Viewed } from "../Operations.ts"
import { ContentDamaged, PeerUnreachable } from "../PeerError.ts"
import { pieceMaxBytes, ReadResource } from "../Protocol.ts"
import type { Signed } from "../Signed.ts"
import type { Cache } from "./cache.ts"
import { callOnConnection, type Connections, type PeerConnection } from "./connections.ts"

/** The number of pieces requested concurrently. */
const piecesInFlight = 4
const pieceMinBytes = 16 * 1024
/**
 * The target duration of one piece. The keepalive counts only complete frames as activity, so a large piece
 * on a slow link would look like a dead connection.
 */
const pieceTargetMs = 1000
/** The timeout for one piece. It allows for links down to 3 kB/s. */
const pieceTimeoutMs = 30_000
/** The download fails after this many consecutive connections that deliver no piece. */
const emptyAttemptsMax = 3

interface Download {
  /** The verified contents of the grant. */
  readonly terms: Terms
  /** The same grant with its signature, which the owner checks on each request. */
  readonly signed: Signed
  readonly cache: Cache
  readonly connections: Connections
}

export const download = Effect.fnUntraced(function* (
  { cache, connections, signed, terms }: Download,
  { onProgress }: AccessOptions
) {
  const { bytes: total, name, owner } = terms
  let path: Viewed["path"] = "local"

  /** Downloads over one connection. Fails with `Broken` if a retry on a new connection may help. */
  const append = Effect.fnUntraced(function* (partialFile: DiskFile, from: number) {
    const peerConnection = yield* connections.to(owner)
    path = peerConnection.path
    const report = (received: number) =>
      onProgress?.({ received, total, path: peerConnection.path })
    report(from)
    yield* streamPieces(peerConnection, { signed, terms }, from).pipe(
      Stream.mapError((error) =>
        error._tag === "ContentDamaged"
          ? error
          : ({ _tag: "Broken", link: peerConnection, why: error.message } as const)
      ),
      Stream.runForEach(({ bytes, offset }) =>
        Effect.map(partialFile.writeAt(offset, bytes), () => report(offset + bytes.length))
      )
    )
  }, Effect.scoped)

  const downloadRemainder = Effect.fnUntraced(function* (partialFile: DiskFile) {
    let emptyAttempts = 0
    for (let from = yield* partialFile.size; from < total; from = yield* partialFile.size) {
      const broken = yield* Effect.catchTag(append(partialFile, from), "Broken", Effect.succeed)
      if (broken === undefined) return
      yield* connections.drop(owner)
      emptyAttempts = (yield* partialFile.size) > from ? 0 : emptyAttempts + 1
      if (emptyAttempts === emptyAttemptsMax)
        return yield* new PeerUnreachable({
          peer: broken.link.name,
          tried: [{ way: path, why: broken.why }]
        })
    }
  })

  const fetch = cache.fill(terms, (partialFile) =>
    Effect.catchTag(downloadRemainder(partialFile), "ContentDamaged", () => Effect.void)
  )
  // `cache.fill` discards a file with a wrong hash, so the second try starts from the first byte.
  const file = (yield* fetch) ?? (yield* fetch)
  return file === undefined ? yield* new ContentDamaged({ resource: name }) : { file, path }
})

/** Streams the rest of the file in order, and adapts the piece size to the speed of the link. */
const streamPieces = (
  peerConnection: PeerConnection,
  { signed, terms }: Pick<Download, "signed" | "terms">,
  from: number
) => {
  let size = pieceMinBytes
  const fetchPiece = Effect.fnUntraced(function* (range: { offset: number; length: number }) {
    const [took, bytes] = yield* callOnConnection(
      peerConnection,
      ReadResource,
      { terms: signed, ...range },
      pieceTimeoutMs
    ).pipe(
      Effect.retry({
        while: ({ _tag }) => _tag === "Overloaded",
        schedule: Schedule.spaced("1 second"),
        times: 10
      }),
      Effect.timed
    )
    if (bytes.length !== range.length) return yield* new ContentDamaged({ resource: terms.name })
    const targetBytes = bytes.length * Math.min(4, pieceTargetMs / Duration.toMillis(took))
    size = Math.min(Math.max(Math.floor(targetBytes), pieceMinBytes), pieceMaxBytes)
    return { bytes, offset: range.offset }
  })
  const ranges = Stream.unfold(from, (offset) => {
    const length = Math.min(size, terms.bytes - offset)
    return Effect.succeed(length > 0 ? ([{ offset, length }, offset + length] as const) : undefined)
  })
  // Failures are emitted in order too, so that the pieces before a failed one are kept.
  return Stream.flattenEffect(
    Stream.mapEffect(ranges, (range) => Effect.exit(fetchPiece(range)), {
      concurrency: piecesInFlight
    })
  )
}
