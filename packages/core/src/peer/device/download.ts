/**
 * Fetches an encrypted resource from its owner, one chunk per request.
 *
 * Chunks are appended to a partial file on disk, so a download resumes after a disconnect or restart. The
 * owner is not trusted: the file is accepted only if it matches the hash in the grant.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type { DiskFile } from "@distri/log/storage/Disk"
import type { Terms } from "../Grant.ts"
import type { AccessOptions, Viewed } from "../Operations.ts"
import { ContentDamaged, PeerUnreachable } from "../PeerError.ts"
import { chunkMaxBytes, ReadResource } from "../Protocol.ts"
import type { Signed } from "../Signed.ts"
import type { Cache } from "./cache.ts"
import { callOnConnection, type Connections, type PeerConnection } from "./connections.ts"

/** The number of chunks requested concurrently. */
const chunksInFlight = 4
const chunkMinBytes = 16 * 1024
/**
 * The target duration of one chunk. The keepalive counts only complete frames as activity, so a large chunk
 * on a slow link would look like a dead connection.
 */
const chunkTargetMs = 1000
/** The timeout for one chunk. It allows for links down to 3 kB/s. */
const chunkTimeoutMs = 30_000
/** The download fails after this many consecutive connections that deliver no chunk. */
const emptyAttemptsMax = 3

interface Download {
  /** The verified contents of the grant. */
  readonly terms: Terms
  /** The same grant with its signature, which the owner checks on each request. */
  readonly signed: Signed
  readonly cache: Cache
  readonly connections: Connections
}

/** Returns the encrypted `file`, and the network `path` over which it arrived. */
export const download = Effect.fnUntraced(function* (
  { cache, connections, signed, terms }: Download,
  { onProgress }: AccessOptions
) {
  const { bytes: total, name, owner } = terms
  /** Stays `local` if the partial file is already complete. */
  let path: Viewed["path"] = "local"

  /** Fails with `TransferFailed` if a retry on a new connection may help. */
  const appendOverOneConnection = Effect.fnUntraced(function* (
    partialFile: DiskFile,
    from: number
  ) {
    const peerConnection = yield* connections.get(owner)
    path = peerConnection.path
    const report = (received: number) =>
      onProgress?.({ received, total, path: peerConnection.path })
    report(from)
    yield* streamChunks(peerConnection, { signed, terms }, from).pipe(
      Stream.mapError((error) =>
        error._tag === "ContentDamaged"
          ? error
          : ({ _tag: "TransferFailed", peer: peerConnection.name, reason: error.message } as const)
      ),
      Stream.runForEach(({ bytes, offset }) =>
        Effect.map(partialFile.writeAt(offset, bytes), () => report(offset + bytes.length))
      )
    )
  }, Effect.scoped)

  const downloadRemainder = Effect.fnUntraced(function* (partialFile: DiskFile) {
    let emptyAttempts = 0
    for (let from = yield* partialFile.size; from < total; from = yield* partialFile.size) {
      const failure = yield* Effect.catchTag(
        appendOverOneConnection(partialFile, from),
        "TransferFailed",
        Effect.succeed
      )
      if (failure === undefined) return
      yield* connections.invalidate(owner)
      emptyAttempts = (yield* partialFile.size) > from ? 0 : emptyAttempts + 1
      if (emptyAttempts === emptyAttemptsMax)
        return yield* new PeerUnreachable({
          peer: failure.peer,
          tried: [{ way: path, why: failure.reason }]
        })
    }
  })

  // If the owner reports damage or sends a chunk of the wrong length, the file stays incomplete, and
  // `cache.fill` finds that its hash is wrong.
  const tryDownload = cache.fill(terms, (partialFile) =>
    Effect.catchTag(downloadRemainder(partialFile), "ContentDamaged", () => Effect.void)
  )
  // On a wrong hash, `cache.fill` discards the file and returns undefined. The second try starts at byte 0.
  const file = (yield* tryDownload) ?? (yield* tryDownload)
  return file === undefined ? yield* new ContentDamaged({ resource: name }) : { file, path }
})

/** Streams the rest of the file in order, and adapts the chunk size to the speed of the link. */
const streamChunks = (
  peerConnection: PeerConnection,
  { signed, terms }: Pick<Download, "signed" | "terms">,
  from: number
) => {
  let chunkBytes = chunkMinBytes
  const fetchChunk = Effect.fnUntraced(function* (range: { offset: number; length: number }) {
    const [elapsed, bytes] = yield* callOnConnection(
      peerConnection,
      ReadResource,
      { terms: signed, ...range },
      chunkTimeoutMs
    ).pipe(
      Effect.retry({
        while: ({ _tag }) => _tag === "Overloaded",
        schedule: Schedule.spaced("1 second"),
        times: 10
      }),
      Effect.timed
    )
    if (bytes.length !== range.length) return yield* new ContentDamaged({ resource: terms.name })
    // Aims at `chunkTargetMs` for the next chunk, but at most quadruples the size.
    const targetBytes = bytes.length * Math.min(4, chunkTargetMs / Duration.toMillis(elapsed))
    chunkBytes = Math.min(Math.max(Math.floor(targetBytes), chunkMinBytes), chunkMaxBytes)
    return { bytes, offset: range.offset }
  })
  const ranges = Stream.unfold(from, (offset) => {
    const length = Math.min(chunkBytes, terms.bytes - offset)
    return Effect.succeed(length > 0 ? ([{ offset, length }, offset + length] as const) : undefined)
  })
  // `Effect.exit` makes a failure wait for its turn, so that the chunks before a failed one are kept.
  return Stream.flattenEffect(
    Stream.mapEffect(ranges, (range) => Effect.exit(fetchChunk(range)), {
      concurrency: chunksInFlight
    })
  )
}
