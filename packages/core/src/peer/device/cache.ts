/**
 * A disk cache of the sealed (encrypted) files downloaded from other peers, limited to `cacheBytesMax`.
 *
 * File names are hashes that this peer computes, never strings from another peer (PE9). A download is a
 * `.part` file until its SHA-256 matches the `contentId` in the grant (`Terms`). It is then renamed to
 * `.dst`, the extension of an envelope. The SHA-256 is checked again at each use, so nothing here needs an
 * fsync. The file `order` lists the keys from least to most recently used.
 */
import * as Effect from "effect/Effect"
import { Disk, type DiskFile } from "@distri/log/storage/Disk"
import { pathOf, readFile, removeFile } from "@distri/log/storage/dataFolder"
import type { Terms } from "../Grant.ts"
import { sha256Hex, hashParts, textOf, utf8 } from "../bytes.ts"
import { currentPeerLimits } from "../PeerLimits.ts"

export type Cache = Effect.Success<ReturnType<typeof open>>

/** The cache key, which is the name of the file without its extension. */
const keyOf = ({ contentId, name, owner }: Terms) => hashParts(owner, name, contentId)

export const open = Effect.fnUntraced(function* (directory: string) {
  const disk = yield* Disk
  const { cacheBytesMax } = yield* currentPeerLimits
  const folder = { disk, directory }
  const withFile = <A, E, R>(fileName: string, use: (file: DiskFile) => Effect.Effect<A, E, R>) =>
    Effect.scoped(Effect.flatMap(disk.open(pathOf(folder, fileName), "create"), use))

  /** File sizes by key, least recently used first. A partial download counts with its final size. */
  const sizes = new Map<string, number>()
  const downloading = new Set<string>()
  const markMostRecent = (key: string, bytes: number) => {
    sizes.delete(key)
    sizes.set(key, bytes)
  }
  yield* disk.makeDirectory(directory)
  for (const fileName of yield* disk.list(directory))
    if (/^[\da-f]{64}\.(dst|part)$/.test(fileName))
      sizes.set(fileName.slice(0, 64), yield* withFile(fileName, ({ size }) => size))
  const order = textOf((yield* readFile(folder, "order")) ?? new Uint8Array())
  // The file is overwritten without truncation, so an empty line marks the end of the list.
  for (const key of order.split("\n\n")[0]!.split("\n"))
    if (sizes.has(key)) markMostRecent(key, sizes.get(key)!)

  const remove = Effect.fnUntraced(function* (key: string) {
    sizes.delete(key)
    yield* removeFile(folder, `${key}.dst`)
    yield* removeFile(folder, `${key}.part`)
  })

  /** Marks the file as most recently used, and evicts older files while the cache is over its limit. */
  const touch = Effect.fnUntraced(function* (key: string, bytes: number) {
    markMostRecent(key, bytes)
    let total = Array.from(sizes.values()).reduce((sum, size) => sum + size, 0)
    for (const [oldest, size] of sizes) {
      if (total <= cacheBytesMax || oldest === key) break
      if (downloading.has(oldest)) continue
      total -= size
      yield* remove(oldest)
    }
    yield* withFile("order", (file) => file.writeAt(0, utf8(`${[...sizes.keys()].join("\n")}\n\n`)))
  })

  return {
    /** Returns the sealed file if it is cached and intact. */
    get: Effect.fnUntraced(function* (terms: Terms) {
      const key = keyOf(terms)
      const contents = yield* readFile(folder, `${key}.dst`)
      if (contents === undefined) return undefined
      if (sha256Hex(contents) !== terms.contentId) return yield* Effect.as(remove(key), undefined)
      yield* touch(key, contents.length)
      return contents
    }),

    /**
     * Runs `download` to complete the `.part` file, and returns the contents. If the hash is wrong, deletes
     * the file and returns undefined.
     */
    fill: <E, R>(terms: Terms, download: (part: DiskFile) => Effect.Effect<void, E, R>) =>
      Effect.gen(function* () {
        const key = keyOf(terms)
        downloading.add(key)
        // The user may have deleted the cache folder.
        yield* disk.makeDirectory(directory)
        yield* touch(key, terms.bytes)
        const contents = yield* withFile(`${key}.part`, (part) =>
          Effect.andThen(download(part), part.readAt(0, terms.bytes))
        )
        if (sha256Hex(contents) !== terms.contentId) return yield* Effect.as(remove(key), undefined)
        yield* disk.rename(pathOf(folder, `${key}.part`), pathOf(folder, `${key}.dst`))
        return contents
      }).pipe(Effect.ensuring(Effect.sync(() => downloading.delete(keyOf(terms))))),

    remove: (terms: Terms) => remove(keyOf(terms))
  }
})
