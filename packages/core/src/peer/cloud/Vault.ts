/**
 * Encrypts the secret shares of grants (see `Grant.ts`), so that a disk or backup reveals none of them
 * without the cloud key, the secret that all nodes hold.
 *
 * A random data key encrypts the shares, and is stored encrypted under each master key. There is one master
 * key per cloud key, so two during a rotation. A starting node re-encrypts the data key under its current
 * master keys, and leaves the shares as they are. If the cloud key was replaced without a rotation, as after
 * a theft, no master key decrypts the data key. The node then adds another data key, and older grants are
 * unusable.
 */
import * as Context from "effect/Context"
import type { Aead } from "effect/crypto/Aead"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schedule from "effect/Schedule"
import type { DocumentDecodeError } from "@distri/database/collection/schema/CollectionError"
import type { ReadError, WriteError } from "@distri/database/protocol/DatabaseError"
import { randomBytes, seal, unseal } from "../bytes.ts"
import type { GrantId } from "../Records.ts"
import { Directory, type SealedShare, type Stored } from "./Directory.ts"
import { cloudKeys } from "./enrolment.ts"

type VaultEffect<A> = Effect.Effect<
  A,
  ReadError | WriteError | DocumentDecodeError,
  Aead | SecureRandom
>

export class Vault extends Context.Service<
  Vault,
  {
    /** The grant's id is the associated data, so the share decrypts for that grant only. */
    readonly seal: (grant: GrantId, share: Uint8Array) => VaultEffect<SealedShare>
    /** Returns `None` if the current cloud key cannot decrypt the share. */
    readonly unseal: (grant: GrantId, share: SealedShare) => VaultEffect<Option.Option<Uint8Array>>
  }
>()("@distri/core/peer/Vault") {
  static readonly layer = Layer.effect(
    Vault,
    Effect.suspend(() => make)
  )
}

const make = Effect.gen(function* () {
  const { awaitCollections, keys: storedKeys } = yield* Directory
  const masterKeys = (yield* cloudKeys).sealing.map(Redacted.value)
  /** The data keys that this node has decrypted, by id. */
  const dataKeys = new Map<string, Uint8Array>()

  const sealDataKey = (_id: string, dataKey: Uint8Array) =>
    Effect.map(
      Effect.forEach(masterKeys, (masterKey) => seal(masterKey, _id, dataKey)),
      (sealed) => ({ _id, sealed })
    )

  const loadKey = Effect.fnUntraced(function* ({ _id, sealed }: Stored<"keys">) {
    const attempts = masterKeys.flatMap((masterKey) =>
      sealed.map((ciphertext) => unseal(masterKey, _id, ciphertext))
    )
    const dataKey = yield* Effect.option(Effect.firstSuccessOf(attempts))
    if (Option.isSome(dataKey)) dataKeys.set(_id, dataKey.value)
  })

  /** Loads each stored data key that a master key decrypts. Returns the number of keys, decrypted or not. */
  const loadKeys = Effect.flatMap(storedKeys.read(), ({ found }) =>
    Effect.as(
      Effect.forEach(found, (stored) => loadKey(stored.document)),
      found.length
    )
  )

  const getOrCreateDataKey = Effect.gen(function* () {
    while (dataKeys.size === 0) {
      const storedCount = yield* loadKeys
      // If two nodes add a key at once, they choose the same id, so the second `add` fails. The handler that
      // called `seal` then runs again (`handleDatabaseErrors`), and loads the other node's key.
      if (dataKeys.size === 0)
        yield* storedKeys.add(yield* sealDataKey(String(storedCount), yield* randomBytes(32)))
    }
    return Array.from(dataKeys)[0]!
  })

  const resealKeys = Effect.gen(function* () {
    yield* awaitCollections
    yield* loadKeys
    for (const [id, dataKey] of dataKeys) yield* storedKeys.replace(yield* sealDataKey(id, dataKey))
  })
  yield* Effect.forkScoped(Effect.retry(resealKeys, Schedule.spaced("1 second")))

  return {
    seal: Effect.fnUntraced(function* (grant: GrantId, share: Uint8Array) {
      const [keyId, dataKey] = yield* getOrCreateDataKey
      return { key: keyId, bytes: yield* seal(dataKey, grant, share) }
    }),
    unseal: Effect.fnUntraced(function* (grant: GrantId, { key: keyId, bytes }: SealedShare) {
      if (!dataKeys.has(keyId)) yield* loadKeys
      const dataKey = dataKeys.get(keyId)
      return dataKey === undefined
        ? Option.none()
        : yield* Effect.option(unseal(dataKey, grant, bytes))
    })
  }
})
