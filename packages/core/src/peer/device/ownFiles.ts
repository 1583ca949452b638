/**
 * Stores this peer's own resources on disk. `CONTENT_ID.dst` is the sealed (encrypted) file, and
 * `CONTENT_ID.json` describes it, with its name and key. The description is written last and deleted
 * first, so a crash never leaves a description without its file.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { Disk } from "../../log/storage/Disk.ts"
import { pathOf, readFile, removeFile, replaceFile } from "../../log/storage/internal/dataFolder.ts"
import * as Envelope from "../Envelope.ts"
import { hashOf, textOf, utf8 } from "../internal/bytes.ts"
import { Content } from "../Records.ts"

/** `digest` is the SHA-256 of the plaintext. */
const Description = Schema.fromJsonString(
  Schema.Struct({ ...Content.fields, digest: Schema.String, key: Schema.Uint8ArrayFromBase64 })
)

export type OwnFiles = Effect.Success<ReturnType<typeof open>>

export const open = Effect.fnUntraced(function* (directory: string) {
  const disk = yield* Disk
  const folder = { disk, directory }
  const all = new Map<string, typeof Description.Type>()
  yield* disk.makeDirectory(directory)
  for (const name of yield* disk.list(directory)) {
    const bytes = name.endsWith(".json") ? yield* readFile(folder, name) : undefined
    if (bytes === undefined) continue
    const own = Schema.decodeOption(Description)(textOf(bytes))
    if (Option.isSome(own)) all.set(own.value.contentId, own.value)
    else yield* Effect.logWarning(`${pathOf(folder, name)} is damaged; publish its resource again`)
  }

  const isIntact = (contentId: string) =>
    Effect.map(readFile(folder, `${contentId}.dst`), (file) => file && hashOf(file) === contentId)

  return {
    /** Seals and durably stores `content`, unless an intact copy is already stored under this name. */
    put: Effect.fnUntraced(function* (name: string, content: Uint8Array) {
      const digest = hashOf(content)
      for (const { bytes, contentId, ...own } of all.values())
        if (own.name === name && own.digest === digest && (yield* isIntact(contentId)))
          return { name, contentId, bytes }
      const sealed = yield* Envelope.seal(content)
      const file = Envelope.toBytes(sealed)
      const entry: Content = { name, contentId: hashOf(file), bytes: file.length }
      const own = { ...entry, digest, key: Redacted.value(sealed.key) }
      yield* replaceFile(folder, `${own.contentId}.dst`, file)
      yield* replaceFile(folder, `${own.contentId}.json`, utf8(Schema.encodeSync(Description)(own)))
      all.set(own.contentId, own)
      return entry
    }),

    /** The key of a catalog entry. The name has to match: a node could swap two entries of one owner. */
    keyOf: ({ contentId, name }: Content): Envelope.ContentKey | undefined => {
      const own = all.get(contentId)
      return own?.name === name ? Envelope.contentKey(own.key) : undefined
    },

    read: (contentId: string, offset: number, length: number) =>
      disk.open(pathOf(folder, `${contentId}.dst`), "read").pipe(
        Effect.flatMap((file) => file.readAt(offset, length)),
        Effect.scoped
      ),

    /** The files that belong to none of these content ids. */
    unused: (used: ReadonlySet<string>) =>
      Effect.map(disk.list(directory), (names) =>
        names
          .filter((name) => /^[\da-f]{64}\./.test(name) && !used.has(name.slice(0, 64)))
          .toReversed()
      ),

    remove: (file: string) =>
      Effect.suspend(() => {
        all.delete(file.slice(0, 64))
        return removeFile(folder, file)
      })
  }
})
