/** Keeps `distri dev` away from production's bucket, which the program or its environment may name (SO10). */
import type { Storage } from "@distri/database/protocol/storage/Storage"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

/** The layers of `FolderStorage`. Any other storage may be on another machine. */
export const folders = new WeakSet<object>()

/** `own` is the storage at `location`, which is `DISTRI_DEV_STORAGE`. */
export const choose = (own: Layer.Layer<Storage>, location: string) => (given: unknown) => {
  if (given === own || !Layer.isLayer(given)) return own
  if (folders.has(given)) return given as Layer.Layer<Storage>
  const notice = `distri dev keeps files and backups in ${location}, and not in the program's storage, which may be production's; to develop with a bucket, set DISTRI_DEV_STORAGE=s3://BUCKET/PREFIX`
  return Layer.unwrap(Effect.as(Effect.logInfo(notice), own))
}
