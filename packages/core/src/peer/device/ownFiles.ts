/**
 * Stores this peer's own resources on disk. `CONTENT_ID.dst` is the sealed (encrypted) file, and
 * `CONTENT_ID.json` holds its metadata: name, size and key. The content id is the SHA-256 of the sealed file.
 * The metadata is written last and deleted first, so a crash never leaves metadata without its file.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { Disk } from "@distri/log/storage/Disk"
import { pathOf, readFile, removeFile, replaceFile } from "@distri/log/storage/dataFolder"
import * as Envelope from "../Envelope.ts"
import { sha256Hex, textOf, utf8 } from "../bytes.ts"
import { Content } from "../Records.ts"

/** A stored format. `digest` is the SHA-256 of the plaintext; `bytes` is the size of the sealed file. */
const Metadata = Schema.fromJsonString(
  Schema.Struct({ ...Content.fields, digest: Schema.String, key: Schema.Uint8ArrayFromBase64 })
)

/** The content id with which a file's name begins: a SHA-256 in 64 hex digits. */
const contentIdOf = (fileName: string) => fileName.slice(0, 64)

export type OwnFiles = Effect.Success<ReturnType<typeof open>>

export const open = Effect.fnUntraced(function* (directory: string) {
  const disk = yield* Disk
  const folder = { disk, directory }
  const metadataById = new Map<string, typeof Metadata.Type>()
  yield* disk.makeDirectory(directory)
  for (const fileName of yield* disk.list(directory)) {
    const json = fileName.endsWith(".json") ? yield* readFile(folder, fileName) : undefined
    if (json === undefined) continue
    const metadata = Schema.decodeOption(Metadata)(textOf(json))
    if (Option.isSome(metadata)) metadataById.set(metadata.value.contentId, metadata.value)
    else
      yield* Effect.logWarning(`${pathOf(folder, fileName)} is damaged; publish its resource again`)
  }

  const isIntact = (contentId: string) =>
    Effect.map(
      readFile(folder, `${contentId}.dst`),
      (sealedFile) => sealedFile !== undefined && sha256Hex(sealedFile) === contentId
    )

  return {
    /** Seals and durably stores `plaintext`, unless an intact copy is already stored under this name. */
    put: Effect.fnUntraced(function* (name: string, plaintext: Uint8Array) {
      const digest = sha256Hex(plaintext)
      for (const { bytes, contentId, ...stored } of metadataById.values())
        if (stored.name === name && stored.digest === digest && (yield* isIntact(contentId)))
          return { name, contentId, bytes }
      const sealed = yield* Envelope.seal(plaintext)
      const sealedFile = Envelope.toBytes(sealed)
      const content: Content = { name, contentId: sha256Hex(sealedFile), bytes: sealedFile.length }
      const metadata = { ...content, digest, key: Redacted.value(sealed.key) }
      yield* replaceFile(folder, `${content.contentId}.dst`, sealedFile)
      yield* replaceFile(
        folder,
        `${content.contentId}.json`,
        utf8(Schema.encodeSync(Metadata)(metadata))
      )
      metadataById.set(content.contentId, metadata)
      return content
    }),

    /**
     * The decryption key of a resource that the cloud lists. The name has to match too: otherwise a node
     * could swap two content ids, and make the owner grant the wrong resource.
     */
    keyOf: ({ contentId, name }: Content): Envelope.ContentKey | undefined => {
      const metadata = metadataById.get(contentId)
      return metadata?.name === name ? Envelope.contentKey(metadata.key) : undefined
    },

    /** Reads a range of the sealed file, without decrypting it. */
    read: (contentId: string, offset: number, length: number) =>
      disk.open(pathOf(folder, `${contentId}.dst`), "read").pipe(
        Effect.flatMap((file) => file.readAt(offset, length)),
        Effect.scoped
      ),

    /**
     * Returns the names of the files whose content id is not in `used`. `disk.list` sorts by name, so the
     * reversed list is in deletion order: `.json` before `.dst`.
     */
    listUnused: (used: ReadonlySet<string>) =>
      Effect.map(disk.list(directory), (fileNames) =>
        fileNames
          .filter((fileName) => /^[\da-f]{64}\./.test(fileName) && !used.has(contentIdOf(fileName)))
          .toReversed()
      ),

    remove: (fileName: string) =>
      Effect.suspend(() => {
        metadataById.delete(contentIdOf(fileName))
        return removeFile(folder, fileName)
      })
  }
})
