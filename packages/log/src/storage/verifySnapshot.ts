/** Checks a snapshot against the size and digest that its sender announced. */
import * as Effect from "effect/Effect"
import { Corrupt } from "../protocol/ReplicatedLog.ts"
import type { StoredSnapshot } from "./LogStorage.ts"

type SizeAndDigest = Pick<StoredSnapshot, "bytes" | "digest">

/** Fails with `Corrupt` if `found` differs from `expected`. A snapshot taken locally has no `expected`. */
export const verifySnapshot = (
  found: SizeAndDigest,
  expected: SizeAndDigest | undefined
): Effect.Effect<void, Corrupt> => {
  if (expected === undefined) return Effect.void
  if (found.bytes === expected.bytes && found.digest === expected.digest) return Effect.void
  const where = `${found.bytes} bytes with SHA-256 ${found.digest}, expected ${expected.bytes} with ${expected.digest}`
  return Effect.fail(new Corrupt({ what: "a received snapshot", where }))
}
