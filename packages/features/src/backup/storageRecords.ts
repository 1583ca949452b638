/** Names the system collection in which a cloud keeps what it knows of its storage, and reads that from a backup. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import { systemPrefix } from "@distri/database/node/replica/systemCollections"
import { segmentTools } from "./segmentTools.ts"

export const collection = `${systemPrefix}storage`

/** The document that a leader writes when it begins a chain of the log archive. */
export const chainId = "chain"

/** Passes a backup's bytes on, and runs `onFound` once if its cloud has ever archived its log. */
export const tapChainRecord = <E, R, R2>(
  bytes: Stream.Stream<Uint8Array, E, R>,
  onFound: Effect.Effect<void, never, R2>
): Stream.Stream<Uint8Array, E, R | R2> => {
  let isDone = false
  return Stream.suspend(() => {
    let isFound = false
    const verifier = Snapshot.makeVerifier(segmentTools.makeHash, {
      collection: ({ name }) => {
        // A backup has its collections in the order of their names.
        isDone ||= name > collection
        if (name !== collection) return undefined
        return ({ document }) => void (isFound ||= document["_id"] === chainId)
      }
    })
    return Stream.tap(bytes, (chunk) => {
      if (isDone) return Effect.void
      if (verifier.push(chunk) !== undefined || isFound) isDone = true
      return isFound ? onFound : Effect.void
    })
  })
}
