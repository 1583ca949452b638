/**
 * Stores the outcome of a mutation while the cloud is below language 3.
 *
 * The database keeps the result of a batch under the batch's key. So the last operation writes the outcome to
 * a scratch document with `returning`, which copies it into that result.
 *
 * The database also keeps each refusal but a conflict, such as a duplicate that another write has added since
 * the handler ran. The next attempt then uses the next key of a chain, which every node follows in the same way.
 *
 * The collection, the document, the keys and their fingerprints are stored formats.
 */
import { findStoredResult } from "@distri/store/apply/deduplication"
import { owner } from "@distri/store/apply/mutations"
import type { Batch, Sender } from "@distri/store/command/Command"
import type { Written } from "@distri/store/command/Result"
import { keyName } from "@distri/store/state/resultFingerprints"
import type { State } from "@distri/store/state/State"
import { systemPrefix } from "../../../database/node/internal/systemCollections.ts"
import * as KeyedOutcomes from "../keyedOutcomes.ts"
import { refusalsMax } from "../../internal/limits.ts"
import type { CallId, Outcome, Status } from "../outcomes.ts"
import type { Form } from "../secrecy.ts"

export const collection = `${systemPrefix}outcomes`
/** A success without a value needs no scratch write. */
const nothing: Outcome = { kind: "success", json: "null" }

const scratch = { _tag: "UpdateDocument", collection, id: "last", upsert: true } as const

export const create: typeof Batch.Type = {
  _tag: "Batch",
  operations: [
    { _tag: "CreateCollection", collection },
    { ...scratch, replace: {} }
  ]
}

export const isSame = (a: Outcome, b: Outcome): boolean => a.kind === b.kind && a.json === b.json

export const addTo = (batch: typeof Batch.Type, outcome: Outcome): typeof Batch.Type => {
  if (isSame(outcome, nothing)) return batch
  const store = { ...scratch, replace: { ...outcome }, returning: "after" } as const
  return { ...batch, operations: [...batch.operations, store] }
}

export const fromResult = ({ found }: Written): Outcome =>
  (found?.[0]?.document as Outcome | undefined) ?? nothing

/** The sender of an attempt that follows `refusals` stored refusals. */
export const senderOf = (
  id: CallId,
  form: Form,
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

/** An open call has the number of its stored `refusals`. */
export const statusOf = (state: State, id: CallId): Status & { readonly refusals?: number } => {
  for (let refusals = 0; ; refusals += 1) {
    const plain = findStoredResult(state, senderOf(id, "plain", refusals))
    if (plain?._tag === "Written") return { _tag: "Ended", outcome: fromResult(plain) }
    const stored =
      plain?._tag === "IdempotencyKeyReused"
        ? findStoredResult(state, senderOf(id, "keyed", refusals))
        : plain
    if (stored === undefined) return { _tag: "Open", refusals }
    if (stored._tag === "Written") return KeyedOutcomes.read(id, fromResult(stored))
    if (stored._tag === "IdempotencyKeyReused") return { _tag: "KeyReused" }
  }
}
