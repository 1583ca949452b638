/**
 * A disk cache of the sealed (encrypted) files downloaded from other peers, limited to `cacheBytesMax`.
 *
 * File names are hashes that this peer computes, never strings from another peer (PE9). A download is a
 * `.part` file until its SHA-256 matches the `contentId` in the grant (`Terms`). It is then renamed to
 * `.dst`, the extension of an envelope. The SHA-256 is checked again at each use, so nothing here needs an
 * fsync. The file `order` lists the names from least to most recently used.
 */
import * as Effect from "effect/Effect"
import { Disk, type DiskFile } from "../../log/storage/Disk.ts"
import { pathOf, readFile, removeFile } from "../../log/storage/internal/dataFolder.ts"
import type { Terms } from "../Grant.ts"
import { sha256Hex, hashParts, textOf, utf8 } from "../internal/bytes.ts"
import { PeerLimits } from "../PeerLimits.ts"

export type Cache = Effect.Success<ReturnType<typeof open>>

/** The name of a cached file, without its extension. */
const nameOf = ({ contentId, name, owner }: Terms) => hashParts(owner, name, contentId)

export const open = Effect.fnUntraced(function* (directory: string) {
  const disk = yield* Disk
  const { cacheBytesMax } = yield* PeerLimits
  const folder = { disk, directory }
  const withFile = <A, E, R>(name: string, use: (file: DiskFile) => Effect.Effect<A, E, R>) =>
    Effect.scoped(Effect.flatMap(disk.open(pathOf(folder, name), "create"), use))

  /** File sizes, least recently used first. A partial download counts with its final size. */
  const sizes = new Map<string, number>()
  const downloading = new Set<string>()
  const markMostRecent = (name: string, bytes = sizes.get(name)) => {
    sizes.delete(name)
    if (bytes !== undefined) sizes.set(name, bytes)
  }
  yield* disk.makeDirectory(directory)
  for (const fileName of yield* disk.list(directory))
    if (/^[\da-f]{64}\.(dst|part)$/.test(fileName))
      sizes.set(fileName.slice(0, 64), yield* withFile(fileName, ({ size }) => size))
  const order = textOf((yield* readFile(folder, "order")) ?? new Uint8Array())
  // The file is overwritten without truncation, so an empty line marks the end of the list.
  for (const name of order.split("\n\n")[0]!.split("\n")) markMostRecent(name)

  const remove = Effect.fnUntraced(function* (name: string) {
    sizes.delete(name)
    yield* removeFile(folder, `${name}.dst`)
    yield* removeFile(folder, `${name}.part`)
  })

  /** Marks the file as most recently used, and evicts older files while the cache is over its limit. */
  const touch = Effect.fnUntraced(function* (name: string, bytes: number) {
    markMostRecent(name, bytes)
    let total = Array.from(sizes.values()).reduce((sum, size) => sum + size, 0)
    for (const [oldest, size] of sizes) {
      if (total <= cacheBytesMax || oldest === name) break
      if (downloading.has(oldest)) continue
      total -= size
      yield* remove(oldest)
    }
    yield* withFile("order", (file) => file.writeAt(0, utf8(`${[...sizes.keys()].join("\n")}\n\n`)))
  })

  return {
    /** Returns the sealed file if it is cached and intact. */
    get: Effect.fnUntraced(function* (terms: Terms) {
      const name = nameOf(terms)
      const contents = yield* readFile(folder, `${name}.dst`)
      if (contents === undefined) return undefined
      return yield* sha256Hex(contents) === terms.contentId
        ? Effect.as(touch(name, contents.length), contents)
        : Effect.as(remove(name), undefined)
    }),

    /**
     * Runs `download` to complete the `.part` file. Returns the contents, or undefined if the hash is
     * wrong.
     */
    fill: <E, R>(terms: Terms, download: (part: DiskFile) => Effect.Effect<void, E, R>) =>
      Effect.gen(function* () {
        const name = nameOf(terms)
        downloading.add(name)
        // The user may have deleted the cache folder.
        yield* disk.makeDirectory(directory)
        yield* touch(name, terms.bytes)
        const contents = yield* withFile(`${name}.part`, (part) =>
          Effect.andThen(download(part), part.readAt(0, terms.bytes))
        )
        if (sha256Hex(contents) !== terms.contentId)
          return yield* Effect.as(remove(name), undefined)
        yield* disk.rename(pathOf(folder, `${name}.part`), pathOf(folder, `${name}.dst`))
        return contents
      }).pipe(Effect.ensuring(Effect.sync(() => downloading.delete(nameOf(terms))))),

    remove: (terms: Terms) => remove(nameOf(terms))
  }
})
