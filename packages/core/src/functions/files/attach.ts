/** Checks the files that a write of a mutation has put into documents, and holds them in its commit (FI1, FI4). */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { Draft } from "@distri/store/apply/Draft"
import type { UpdateDocument } from "@distri/store/command/Command"
import type { Stored } from "@distri/store/state/State"
import type { Change } from "@distri/store/watch/Change"
import {
  type FileRecord,
  hold,
  KeepFreeMs,
  type Reference,
  referencesIn,
  unknownFile,
  updateRecord
} from "../../database/node/internal/fileRecords.ts"
import { denialOf } from "../../rpc/denial.ts"
import { Acting } from "../../rpc/Policy.ts"
import type * as Service from "../../rpc/Service.ts"
import { type FreshUser, snapshotOf } from "../internal/fresh.ts"
import { system } from "../System.ts"

/** What the caller of a mutation has sent. */
export interface Sent {
  readonly service: Service.Any
  readonly payload: () => unknown
  readonly user: FreshUser
}

/** As text, a payload shows its files whatever classes and maps it has. */
const textOf = memoize(({ payload, service }: Sent) => snapshotOf(service.payloadSchema, payload()))

/** The id of the user whose payload names this file: empty for a guest, and undefined if no payload does. */
const senderOf = (sent: Sent, { fileId, isBare }: Reference) => {
  const text = textOf(sent)
  const name = isBare ? `"fileId":"${fileId}"` : fileId
  const isNamed = text._tag === "Failure" || text.success.key.includes(name)
  return isNamed ? (sent.user.id ?? "") : undefined
}

interface Steps {
  readonly sent: Sent | undefined
  readonly getRecord: (fileId: string) => Effect.Effect<Stored | undefined>
  readonly apply: (operation: typeof UpdateDocument.Type) => Effect.Effect<unknown, unknown>
}

/** `draft` has the changes of that write. */
export const attach = Effect.fnUntraced(function* (draft: Draft, steps: Steps) {
  const isSystem = (yield* Acting) === system
  // A restore may bring back an older record without its bytes.
  const oldestMs = draft.state.time - (yield* KeepFreeMs)
  for (const { after, before, collection, id } of draft.changes as ReadonlyArray<Change>) {
    const held = new Set(referencesIn(before?.document).map((file) => JSON.stringify(file)))
    for (const file of referencesIn(after?.document)) {
      if (held.has(JSON.stringify(file))) continue
      const sender = isSystem ? undefined : steps.sent && senderOf(steps.sent, file)
      const unknown = () => (sender === undefined ? new Error(unknownFile) : denialOf(unknownFile))
      const record = (yield* steps.getRecord(file.fileId))?.document as FileRecord | undefined
      if (record?.state !== "stored" || Number(record.freeAt) < oldestMs) {
        if (file.isBare && sender === undefined) continue
        return yield* Effect.fail(unknown())
      }
      const writes = hold(file, collection, id)
      if (sender !== undefined && sender !== record.owner) {
        if (record.owner !== undefined || !record.freeAt) return yield* Effect.fail(foreign())
        writes.push(updateRecord(file.fileId, { set: { owner: sender } }))
      }
      yield* Effect.mapError(Effect.forEach(writes, steps.apply), unknown)
    }
  }
})

const foreign = () =>
  denialOf(
    "its payload has a file that somebody else has uploaded; to share a file, let the handler read it from its document"
  )
