/** Hashes passwords, and checks them. */
import { Effect, Layer } from "effect"
import { Kdf, Password } from "effect/crypto"

/** The service that `hash` and `matches` need. `app.ts` provides it to the handlers. */
export const passwords = Password.layer({ algorithm: Kdf.pbkdf2Sha256 }).pipe(
  Layer.provide(Kdf.layerWebCrypto)
)

export const hash = Effect.fnUntraced(function* (password: string) {
  const hasher = yield* Password.Password
  return yield* Effect.orDie(hasher.hash(password))
})

export const matches = Effect.fnUntraced(function* (password: string, passwordHash: string) {
  const hasher = yield* Password.Password
  return yield* Effect.orDie(hasher.verify(password, passwordHash))
})
