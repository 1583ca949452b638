/**
 * Fetches a sealed file from its owner, piece by piece.
 *
 * Pieces are appended to a part on the disk, so a download goes on where a cut or a restart has left it.
 * The owner is not trusted: only the hash in the grant says that the file is right.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { DiskFile } from "../../log/storage/Disk.ts"
import type { Terms } from "../Grant.ts"
import type { AccessOptions, Viewed } from "../Operations.ts"
import { ContentDamaged, PeerUnreachable } from "../PeerError.ts"
import { ReadResource } from "../Protocol.ts"
import type { Signed } from "../Signed.ts"
import type { Cache } from "./cache.ts"
import { ask, type Connections } from "./connections.ts"

const pieceBytes = 256 * 1024
/** Pieces that are asked for at once. */
const window = 4
/** An owner that takes longer for a window has stalled. That allows for links down to 35 kB/s. */
const pieceMaxMs = 30_000
/** Connections in a row that may end without a piece. */
const fruitlessMax = 3

interface Download {
  readonly terms: Terms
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

  /** Appends what one connection brings. Fails with `Broken` if another one may bring more. */
  const append = Effect.fnUntraced(function* (part: DiskFile, from: number) {
    const link = yield* connections.to(owner)
    path = link.path
    const piece = (offset: number) => {
      const length = Math.min(pieceBytes, total - offset)
      return ask(link, ReadResource, { terms: signed, offset, length }, pieceMaxMs).pipe(
        Effect.filterOrFail(
          (bytes) => bytes.length === length,
          () => new ContentDamaged({ resource: name })
        ),
        Effect.mapError((error) =>
          error._tag === "ContentDamaged"
            ? error
            : ({ _tag: "Broken", link, why: error.message } as const)
        ),
        Effect.map((bytes) => ({ bytes, offset })),
        // A failure waits for its turn, so that the pieces before it are kept.
        Effect.exit
      )
    }
    const report = (received: number) => onProgress?.({ received, total, path: link.path })
    report(from)
    yield* Stream.range(0, Math.ceil((total - from) / pieceBytes) - 1).pipe(
      Stream.mapEffect((at) => piece(from + at * pieceBytes), { concurrency: window }),
      Stream.runForEach(
        Effect.flatMap(({ bytes, offset }) =>
          Effect.map(part.writeAt(offset, bytes), () => report(offset + bytes.length))
        )
      )
    )
  }, Effect.scoped)

  const complete = Effect.fnUntraced(function* (part: DiskFile) {
    let fruitless = 0
    for (let from = yield* part.size; from < total; from = yield* part.size) {
      const broken = yield* Effect.catchTag(append(part, from), "Broken", Effect.succeed)
      if (broken === undefined) return
      yield* connections.drop(owner)
      fruitless = (yield* part.size) > from ? 0 : fruitless + 1
      if (fruitless === fruitlessMax)
        return yield* new PeerUnreachable({
          peer: broken.link.name,
          tried: [{ way: path, why: broken.why }]
        })
    }
  })

  const fetch = cache.fill(terms, (part) =>
    Effect.catchTag(complete(part), "ContentDamaged", () => Effect.void)
  )
  const file = (yield* fetch) ?? (yield* fetch)
  return file === undefined ? yield* new ContentDamaged({ resource: name }) : { file, path }
})
