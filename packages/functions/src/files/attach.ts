/**
 * Checks the files that a write of a mutation has put into documents, and holds them in its commit (FI1, FI4). Those
 * that it passes on to a job, a workflow, an entity or a topic have the same check of their owner (FI14).
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { Draft } from "@distri/store/apply/Draft"
import type { UpdateDocument } from "@distri/store/command/Command"
import type { Stored } from "@distri/store/state/State"
import { isObject } from "@distri/store/value/Compare"
import type { Change } from "@distri/store/watch/Change"
import {
  type FileRecord,
  filesHeldIn,
  hold,
  KeepFreeMs,
  referencesIn,
  unknownFile,
  updateRecord
} from "@distri/database/node/files/fileRecords"
import { idPattern } from "@distri/database/protocol/StoredFile"
import { Acting, type Actor } from "@distri/rpc/request/Actor"
import { denialOf } from "@distri/rpc/request/denial"
import * as Service from "@distri/rpc/service/Service"
import { type FreshUser, snapshotOf } from "../access/fresh.ts"

/** What the caller of a mutation has sent. */
export interface Sent {
  readonly service: Service.Any
  readonly payload: () => unknown
  readonly user: FreshUser
}

/** As text, a payload shows its files whatever classes and maps it has. */
const textOf = memoize(({ payload, service }: Sent) => snapshotOf(service.payloadSchema, payload()))

/** Whether the payload has `text`, as a value or inside one. */
const isIn = (sent: Sent | undefined, text: string) => {
  const payload = sent && textOf(sent)
  return payload !== undefined && (payload._tag === "Failure" || payload.success.key.includes(text))
}

/** Only the program's own code can have made this payload, and it says that it acts for no user. */
const isOwnCall = (sent: Sent | undefined, actor: Actor | undefined) => {
  const options = sent && Service.optionsOf(sent.service)
  return actor?._tag === "System" && options?.callers === "nodes" && options.user === undefined
}

const idsIn = (value: unknown) => new Set(referencesIn(value).map(({ fileId }) => fileId))

export interface Steps {
  readonly sent: Sent | undefined
  /** What the handler has read, and what a running trigger has got. */
  readonly seen: ReadonlyArray<unknown>
  readonly getRecord: (fileId: string) => Effect.Effect<Stored | undefined>
  readonly apply: (operation: typeof UpdateDocument.Type) => Effect.Effect<unknown, unknown>
}

/** The handler has written a file that does not exist, and that its caller has not sent. */
export class UnknownFile extends Error {}

/** `draft` has the changes of that write. */
export const attach = Effect.fnUntraced(function* (draft: Draft, steps: Steps) {
  const sent = isOwnCall(steps.sent, yield* Acting) ? undefined : steps.sent
  const claim = makeClaim(steps)
  // A restore may bring back an older record without its bytes.
  const oldestMs = draft.state.time - (yield* KeepFreeMs)
  for (const { after, before, collection, id } of draft.changes as ReadonlyArray<Change>) {
    const held = new Set(referencesIn(before?.document).map((file) => JSON.stringify(file)))
    for (const file of referencesIn(after?.document)) {
      if (held.has(JSON.stringify(file))) continue
      const { fileId, isBare } = file
      const isSent = isIn(sent, fileId)
      const unknown = () => (isSent ? denialOf(unknownFile) : new UnknownFile(unknownFile))
      const record = (yield* steps.getRecord(fileId))?.document as FileRecord | undefined
      if (record?.state !== "stored" || Number(record.freeAt) < oldestMs) {
        if (isBare && !isIn(sent, `"fileId":"${fileId}"`)) continue
        return yield* Effect.fail(unknown())
      }
      const writes = hold(file, collection, id)
      const claims = isSent ? claim(record, before?.document, file.size === undefined) : []
      if (claims === undefined) return yield* Effect.fail(foreign())
      writes.push(...claims)
      yield* Effect.mapError(Effect.forEach(writes, steps.apply), unknown)
    }
  }
})

/** `written`: the documents to which the handler has written files, which `attach` has checked. */
export const passOn = Effect.fnUntraced(function* (
  fileIds: ReadonlySet<string>,
  written: unknown,
  steps: Steps
) {
  if (isOwnCall(steps.sent, yield* Acting)) return
  const claim = makeClaim(steps)
  for (const fileId of fileIds) {
    const stored = isIn(steps.sent, fileId) ? yield* steps.getRecord(fileId) : undefined
    const claims = stored ? claim(stored.document as FileRecord, written) : []
    if (claims === undefined) return yield* Effect.fail(foreign())
    yield* Effect.forEach(claims, steps.apply)
  }
})

const quotedIds = /(?<=")distri-[0-9a-f-]{36}(?=")/g

/** A payload is stored as JSON. As in a document, an id inside a longer text, such as a link, is no reference. */
export const idsInPayloads = (value: unknown, found = new Set<string>()): Set<string> => {
  if (typeof value === "string") {
    if (idPattern.test(value)) found.add(value)
    for (const fileId of value.match(quotedIds) ?? []) found.add(fileId)
  } else if (Array.isArray(value) || isObject(value))
    for (const member of Object.values(value)) idsInPayloads(member, found)
  return found
}

/** The result returns the writes by which the sender may use a file, or undefined if it is another user's. */
const makeClaim = ({ seen, sent }: Steps) => {
  let read: Set<string> | undefined
  let mentioned: Set<string> | undefined
  return ({ _id: fileId, freeAt, owner }: FileRecord, holder: unknown, isMention = false) => {
    // A guest has the empty id.
    const sender = sent?.user.id ?? ""
    if (sender === owner) return []
    if (owner === undefined && freeAt) return [updateRecord(fileId, { set: { owner: sender } })]
    const isKnown = isMention
      ? (mentioned ??= idsIn(seen)).has(fileId) || idsIn(holder).has(fileId)
      : (read ??= filesHeldIn(seen)).has(fileId) || filesHeldIn(holder).has(fileId)
    return isKnown ? [] : undefined
  }
}

const foreign = () =>
  denialOf(
    "its payload has a file that somebody else has uploaded; to share a file, let this handler read a document that has it, as a user"
  )
