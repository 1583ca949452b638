import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Digest } from "effect/crypto"
import { simulated } from "./simulated.ts"

simulated("a SHA-256 digest is synchronous in a fiber that a microtask has resumed", () =>
  Effect.gen(function* () {
    const { digestHex } = yield* Digest.Digest
    yield* Effect.promise(() => Promise.resolve())
    const digest = digestHex(Digest.sha256, new TextEncoder().encode("abc"))
    const hashing = yield* Effect.forkChild(digest, { startImmediately: true })
    assert.isDefined(hashing.pollUnsafe(), "the digest waits for the thread pool")
  }).pipe(Effect.provide(Digest.layerWebCrypto))
)
