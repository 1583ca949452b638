/** Reads and writes `peer.json` in the folder of a peer: its name, its cloud, and its keys. */
import { Disk } from "@distri/log/storage/Disk"
import { Address } from "@distri/rpc/transport/Address"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as fs from "node:fs/promises"
import * as path from "node:path"
import { codeOf } from "./netTransport.ts"

/**
 * The folder cannot be used for this peer. `issue` says why, and what to do.
 *
 * @category errors
 */
export class PeerFolderRefused extends Schema.TaggedError<PeerFolderRefused>()(
  "PeerFolderRefused",
  {
    folder: Schema.String,
    issue: Schema.String
  }
) {
  override get message() {
    return `the folder ${path.resolve(this.folder)} ${this.issue}`
  }
}

const PrivateKey = Schema.Uint8ArrayFromBase64.check(Schema.isMinLength(32), Schema.isMaxLength(32))

/** A stored format: files that earlier releases wrote must stay readable. */
const PeerFile = Schema.fromJsonString(
  Schema.Struct({
    format: Schema.Literal(1),
    name: Schema.String,
    cloud: Schema.String,
    /** The default seed addresses. */
    nodes: Schema.Array(Address),
    /** The Ed25519 private key. */
    signing: PrivateKey,
    /** The X25519 private key. */
    exchange: PrivateKey,
    /**
     * The peer's certificate and the cloud's CA certificates. Absent until the cloud has admitted the peer.
     */
    credential: Schema.optionalKey(Schema.String)
  })
)
export type PeerFile = typeof PeerFile.Type

/** Takes no cause, because a decoding error may quote a private key. */
export const damagedFileError = (folder: string) =>
  new PeerFolderRefused({
    folder,
    issue:
      "has a peer.json that is damaged or from a newer release; restore it, or enrol in another folder"
  })

/** Returns `undefined` if the file does not exist. */
export const read = Effect.fnUntraced(function* (folder: string) {
  const text = yield* tryFs(folder, "read", () =>
    fs
      .readFile(`${folder}/peer.json`, "utf8")
      .catch((error) => (codeOf(error) === "ENOENT" ? undefined : Promise.reject(error)))
  )
  if (text === undefined) return undefined
  return yield* Effect.mapError(Schema.decodeEffect(PeerFile)(text.trim()), () =>
    damagedFileError(folder)
  )
})

/** Replaces the file atomically. Only the file's owner can read it. */
export const write = Effect.fnUntraced(function* (folder: string, content: PeerFile) {
  const file = `${folder}/peer.json`
  yield* tryFs(folder, "written", async () => {
    await fs.writeFile(`${file}.part`, Schema.encodeSync(PeerFile)(content), {
      mode: 0o600,
      flush: true
    })
    await fs.rename(`${file}.part`, file)
  })
  yield* (yield* Disk).syncDirectory(folder)
})

const tryFs = <A>(folder: string, action: "read" | "written", run: () => Promise<A>) =>
  Effect.tryPromise({
    try: run,
    catch: (error) =>
      new PeerFolderRefused({ folder, issue: `cannot be ${action}: ${(error as Error).message}` })
  })
