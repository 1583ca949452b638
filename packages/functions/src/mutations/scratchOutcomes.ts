/**
 * Reads the outcomes that releases up to 0.6.0 stored while a cloud was below language 3.
 *
 * Such a mutation is a batch under an idempotency key. Its last operation has written the outcome to a scratch
 * document with `returning`, so the outcome is in the batch's stored result. After a stored refusal, the next attempt
 * has used the next key of a chain.
 *
 * The collection, the keys and their fingerprints are stored formats.
 */
import { findStoredResult } from "@distri/store/apply/deduplication"
import { owner } from "@distri/store/apply/mutations"
import type { Sender } from "@distri/store/command/Command"
import type { Written } from "@distri/store/command/Result"
import { keyName } from "@distri/store/state/resultFingerprints"
import type { State } from "@distri/store/state/State"
import { systemPrefix } from "@distri/database/node/replica/systemCollections"
import * as KeyedOutcomes from "./keyedOutcomes.ts"
import { refusalsMax } from "../limits.ts"
import type { CallId, Outcome, Status } from "./outcomes.ts"

export const collection = `${systemPrefix}outcomes`
/** A success without a value has no scratch write. */
const nothing: Outcome = { kind: "success", json: "null" }

const fromResult = ({ found }: Written): Outcome =>
  (found?.[0]?.document as Outcome | undefined) ?? nothing

/** The sender of an attempt that follows `refusals` stored refusals. */
const senderOf = (
  id: CallId,
  form: "plain" | "keyed",
  refusals: number
): Sender & { readonly _tag: "Key" } => ({
  _tag: "Key",
  owner,
  key: `${refusals}/${id.key}`,
  fingerprint: form === "plain" ? id.fingerprint : KeyedOutcomes.fingerprintOf(id)
})

/** The keys of the whole chain, as the state names them. */
export const namesOf = (id: CallId): ReadonlyArray<string> =>
  Array.from({ length: refusalsMax + 1 }, (_, refusals) => keyName(senderOf(id, "plain", refusals)))

export const statusOf = (state: State, id: CallId): Status => {
  for (let refusals = 0; ; refusals += 1) {
    const plain = findStoredResult(state, senderOf(id, "plain", refusals))
    if (plain?._tag === "Written") return { _tag: "Ended", outcome: fromResult(plain) }
    const stored =
      plain?._tag === "IdempotencyKeyReused"
        ? findStoredResult(state, senderOf(id, "keyed", refusals))
        : plain
    if (stored === undefined) return { _tag: "Open" }
    if (stored._tag === "Written") return KeyedOutcomes.read(id, fromResult(stored))
    if (stored._tag === "IdempotencyKeyReused") return { _tag: "KeyReused" }
  }
}
