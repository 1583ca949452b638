/**
 * Stores how a mutation ended under its idempotency key, so that every retry ends in the same way (FN1).
 *
 * The database keeps the result of a batch under the batch's key. So the last operation writes the outcome to
 * a scratch document with `returning`, which copies it into that result. That needs nothing beyond language 2.
 *
 * The database also keeps each refusal but a conflict, such as a duplicate that another write has added since
 * the handler ran. The next attempt then uses the next key of a chain, which every node follows in the same way.
 *
 * The collection, the document, the keys and their fingerprints are stored formats.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import { findStoredResult } from "@distri/store/apply/deduplication"
import type { Batch, Sender } from "@distri/store/command/Command"
import type { Written } from "@distri/store/command/Result"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Base64 from "@distri/store/value/Base64"
import { utf8Bytes } from "@distri/store/value/Canonical"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import { systemPrefix } from "../../database/internal/systemCollections.ts"
import { jsonText } from "../../rpc/codec/jsonText.ts"
import { redirect } from "../../rpc/RequestContext.ts"
import type * as Service from "../../rpc/Service.ts"
import * as Sha256 from "../../sha256.ts"

/** The result or the typed error as JSON. A defect may quote anything, so only the node's log has its cause. */
export interface Outcome {
  readonly kind: "success" | "failure" | "defect"
  readonly json: string
}

/** An outcome, and the exit of this node's attempt that it was made from. */
export interface Ending {
  readonly outcome: Outcome
  readonly exit: Exit.Exit<unknown, unknown>
}

/** Names a call. Another service or payload has another `fingerprint`. */
export interface CallId {
  readonly key: string
  readonly fingerprint: number
}

const collection = `${systemPrefix}outcomes`
/** The namespace of the keys, which no caller can have. */
const owner = "mutation"
/** A success without a value needs no scratch write. */
const nothing: Outcome = { kind: "success", json: "null" }
/** Every node keeps each outcome for as long as its key. */
const jsonMaxLength = 64 * 1024
/** Of the 128 bytes of a key, the rest is for its number in the chain. */
const keyMaxBytes = 120

const scratch = { _tag: "UpdateDocument", collection, id: "last", upsert: true } as const

export const hasScratch = ({ collections }: State): boolean =>
  Tree.get(collections, collection) !== undefined

export const createScratch: typeof Batch.Type = {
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

/** `scopedKey` is the idempotency key, after the name and the id of the user if the key belongs to one (FN3). */
export const callIdOf = (
  { _tag: name, payloadSchema }: Service.Any,
  payload: unknown,
  scopedKey: ReadonlyArray<string>
): CallId => {
  const text = JSON.stringify(scopedKey)
  const json = Result.merge(jsonText(payloadSchema).encode(payload))
  return {
    key: utf8Bytes(text) <= keyMaxBytes ? text : hashOf(text),
    fingerprint: Fingerprint.of(`${name} ${json}`)
  }
}

const hashOf = (text: string) => {
  const hash = Sha256.make()
  hash.update(new TextEncoder().encode(text))
  return `#${Base64.encode(hash.digest())}`
}

export type Status =
  | { readonly _tag: "Ended"; readonly outcome: Outcome }
  | { readonly _tag: "KeyReused" }
  /** As far as `state` knows. `sender` has the first unused key of the chain. */
  | { readonly _tag: "Open"; readonly sender: Sender; readonly refusals: number }

export const statusOf = (state: State, { fingerprint, key }: CallId): Status => {
  for (let refusals = 0; ; refusals += 1) {
    const sender = { _tag: "Key", owner, key: `${refusals}/${key}`, fingerprint } as const
    const stored = findStoredResult(state, sender)
    if (stored === undefined) return { _tag: "Open", sender, refusals }
    if (stored._tag === "Written") return { _tag: "Ended", outcome: fromResult(stored) }
    if (stored._tag === "IdempotencyKeyReused") return { _tag: "KeyReused" }
  }
}

export const ofDefect = (exit: Exit.Exit<unknown, unknown>): Ending => ({
  outcome: { kind: "defect", json: "null" },
  exit
})

/** A value that cannot be stored makes the ending a defect. */
export const encode = (service: Service.Any, exit: Exit.Exit<unknown, unknown>): Ending => {
  const defect = (issue: string, cause?: unknown) =>
    ofDefect(Exit.die(new Error(`${service._tag} ${issue}`, { cause })))
  const within = (kind: Outcome["kind"], json: string, own: Ending["exit"]): Ending =>
    json.length <= jsonMaxLength
      ? { outcome: { kind, json }, exit: own }
      : defect(`has an outcome of more than ${jsonMaxLength} characters as JSON; return ids`)
  if (Exit.isSuccess(exit)) {
    const json = jsonText(service.successSchema).encode(exit.value)
    return Result.isSuccess(json)
      ? within("success", json.success, exit)
      : defect(`returned a value that its schema does not allow: ${json.failure}`)
  }
  const { reasons } = exit.cause
  const failure = reasons.find(Cause.isFailReason)
  if (failure === undefined || reasons.some(Cause.isDieReason))
    return ofDefect(
      Exit.failCause(Cause.fromReasons(reasons.filter((each) => !Cause.isFailReason(each))))
    )
  const json = jsonText(service.errorSchema).encode(failure.error)
  return Result.isSuccess(json)
    ? within("failure", json.success, Exit.fail(failure.error))
    : defect(`has to catch or declare "${String(failure.error)}"`, failure.error)
}

/** Ends as another attempt did. */
export const replay = (
  { _tag: name, errorSchema, successSchema }: Service.Any,
  { json, kind }: Outcome
): Effect.Effect<unknown, unknown> => {
  if (kind === "defect")
    return Effect.die(
      new Error(
        `an earlier call of ${name} with this idempotency key ended with a defect, and wrote nothing; call it with a new key`
      )
    )
  const value = jsonText(kind === "success" ? successSchema : errorSchema).decodeStored(json)
  if (Result.isSuccess(value))
    return kind === "success" ? Effect.succeed(value.success) : Effect.fail(value.success)
  // Not a defect, which would tell the caller that nothing was written. Another node may have that schema.
  return redirect(
    `${name} has ended with a ${kind} that the schema of this node cannot read: ${value.failure}`,
    { started: true }
  )
}
