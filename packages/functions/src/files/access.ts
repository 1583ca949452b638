/**
 * Decides who may have a file outside of mutations, which `attach.ts` checks (FI15, FI16).
 *
 * A file reaches code from a document, which the gate has checked, or from a caller. So a call is refused where it
 * enters if it names a file that its caller may not have, whatever its handler would do with that file.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import { outside } from "@distri/database/caller/gated"
import type { Database } from "@distri/database/node/Database"
import {
  type FileRecord,
  FileRecords,
  filesHeldIn,
  type Hold,
  Holds,
  isFileId
} from "@distri/database/node/files/fileRecords"
import { PeerIdentity } from "@distri/rpc/request/Access"
import { Acting, CurrentPlace, type Named, type Place } from "@distri/rpc/request/Actor"
import { deny } from "@distri/rpc/request/denial"
import { PayloadCheck } from "@distri/rpc/server/intercept"
import { redirect } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import { hasFile } from "../declaresFiles.ts"
import { ReadFile } from "./ReadFile.ts"

/** Without a gate, because a record and its holds belong to no user. */
type Raw = Database["Service"]

export const recordOf = ({ documents }: Raw, fileId: string) =>
  documents.get(FileRecords.collection, fileId).pipe(
    Effect.catchTag("CollectionNotFound", () => Effect.succeedNone),
    Effect.map((found) => Option.getOrUndefined(found)?.document as FileRecord | undefined)
  )

/** Checks the payload of each call to one of `services`, and each item that a call streams to it. */
export const payloadCheck = (
  database: Raw,
  services: ReadonlyMap<string, Service.Any>
): PayloadCheck => {
  // If not, the node protects only the files that users have uploaded to other nodes.
  const { protectsFiles } = database.host!.gate.options
  // A check of the payload can still redirect, because the stream has not opened yet.
  const checkRead = Effect.fnUntraced(
    function* ({ fileId }: { readonly fileId: string }) {
      if ((yield* PeerIdentity)._tag === "Client" && (yield* recordOf(database, fileId))?.owner)
        yield* redirect("a user owns this file, and only a node with users knows whom it trusts")
    },
    Effect.catch(({ message }) => redirect(message))
  )
  return (service) => {
    if (!protectsFiles && service._tag === ReadFile._tag) return checkRead as never
    const { callers, kind, user } = Service.optionsOf(service)
    const isOwnCall = callers === "nodes" && user === undefined
    if (!services.has(service._tag) || kind === "mutation" || isOwnCall) return undefined
    if (!protectsFiles && ![service.payloadSchema, service.successSchema].some(hasFile))
      return undefined
    const place = { name: service._tag, isBackground: false }
    const check = Effect.fnUntraced(
      function* (fileId: string) {
        const caller: unknown = user && Context.getOrUndefined(yield* Effect.context<never>(), user)
        const actor =
          user && ({ _tag: "Named", kind: user.key, user: caller, lookup: "due" } as const)
        const record = yield* recordOf(database, fileId)
        if (record === undefined || (!protectsFiles && !record.owner)) return
        if (!(yield* mayHave(database, record, actor, place))) yield* deny(foreignPayload)
      },
      Effect.catch(({ message }) => redirect(message))
    )
    return (payload: unknown) => {
      // A query may look a file up by its id. `checkResult` sees whether it has done so.
      const fileIds = filesIn(payload, kind === "query" ? undefined : wholeId)
      return fileIds && Effect.forEach(fileIds, check, { discard: true })
    }
  }
}

/**
 * For a query, which may make a `StoredFile` from an id in its payload. `check` treats the files of its result as part
 * of that payload, unless the query has read a document with them. Undefined if the payload has no id.
 */
export const checkResult = (service: Service.Any, payload: unknown) => {
  const unread = hasFile(service.successSchema) ? filesIn(payload, anyId) : undefined
  return (
    unread && {
      onRead: (_: unknown, found: unknown) => filesHeldIn(found).forEach((id) => unread.delete(id)),
      check: (result: unknown) =>
        Effect.flatMap(Effect.serviceOption(PayloadCheck), (checkOf) => {
          const madeUp = [...(filesIn(result) ?? [])].filter((id) => unread.has(id))
          const files = madeUp.map((fileId) => ({ fileId, size: 0 }))
          return Option.getOrUndefined(checkOf)?.(service)?.(files) ?? Effect.void
        })
    }
  )
}

const foreignPayload =
  'its payload has a file that somebody else has uploaded, and that no rule shows to the caller; send the id of its document instead. A service that takes the files of its callers needs the option user, and one that only the program calls needs callers: "nodes"'

/** A handler needs no check, because it has only the files that were checked where they entered. */
export const checkReader = Effect.fnUntraced(function* (database: Raw, record: FileRecord) {
  const [actor, place] = [yield* Acting, yield* CurrentPlace]
  if (actor === undefined && place === undefined)
    return yield* Effect.die(
      new Error(
        `${outside.name}, such as a route, reads a file for nobody; set a user with Me.as(user), or wrap the code in asSystem(...) if it may read all files`
      )
    )
  if (actor?._tag !== "Named" || place?.isBackground === false) return
  // The payload of a job was checked when it was offered, and that of a route never.
  if (!(yield* mayHave(database, record, actor, place ?? { ...outside, isBackground: false })))
    yield* deny(
      "it reads a file that somebody else has uploaded, and that no rule shows to its user; wrap the code in asSystem(...) if it may read all files"
    )
})

const holdsPerPage = 250

/** A guest has the empty id. An `open` collection counts only in the background, since it shows nothing to a caller. */
const mayHave = Effect.fnUntraced(function* (
  { documents, host }: Raw,
  { _id: fileId, freeAt, owner }: FileRecord,
  actor: Named | undefined,
  place: Place
) {
  const { gate } = host!
  if (owner === (Object(actor?.user).id ?? "") || (owner === undefined && freeAt)) return true
  if (actor === undefined) return false
  // A hold outlasts the reference, and also stands for a mere mention.
  const shows = Effect.fnUntraced(function* ({ collection, id }: Hold) {
    const isRuled = gate.options.ruled.has(collection)
    if (!isRuled && !(place.isBackground && gate.isOpenToAll({ collection }))) return false
    const found = Option.getOrUndefined(yield* documents.get(collection, id))
    if (!filesHeldIn(found?.document).has(fileId)) return false
    return !isRuled || (yield* gate.visibleTo(actor, collection, place)).has(found!)
  })
  for (let last = `${fileId}/`; ;) {
    const filter = { _id: { $gt: last, $lt: `${fileId}0` } }
    const { found, next } = yield* documents.read(
      { collection: Holds.collection, filter },
      { limit: holdsPerPage }
    )
    for (const { document } of found) {
      const isShown = yield* shows(document as Hold).pipe(
        Effect.catchTag("CollectionNotFound", () => Effect.succeed(false)),
        // The collection has no rule for this kind of user, or that rule refuses the user.
        Effect.catchDefect(() => Effect.succeed(false))
      )
      if (isShown) return true
    }
    if (next === undefined) return false
    last = String(found.at(-1)!.document["_id"])
  }
})

const wholeId = /^distri-[0-9a-f-]{36}$/g
const anyId = /distri-[0-9a-f-]{36}/gi

/**
 * The ids of the values that `Files.read` would accept, whatever their schema, and what `inTexts` finds in strings.
 * Undefined if there are none.
 */
const filesIn = (payload: unknown, inTexts?: RegExp): Set<string> | undefined => {
  let fileIds: Set<string> | undefined
  const parts = new Set<object>()
  const visit = (value: unknown) => {
    if (isWalked(value)) parts.add(value)
    else if (inTexts && typeof value === "string")
      for (const id of value.match(inTexts) ?? []) (fileIds ??= new Set()).add(id.toLowerCase())
  }
  visit(payload)
  for (const part of parts) {
    const { fileId, size } = part as { readonly fileId?: unknown; readonly size?: unknown }
    if (size !== undefined && isFileId(fileId)) (fileIds ??= new Set()).add(fileId)
    for (const child of childrenOf(part)) visit(child)
  }
  return fileIds
}

const isWalked = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !ArrayBuffer.isView(value)

const childrenOf = (value: object): Iterable<unknown> => {
  if (Array.isArray(value) || value instanceof Map || value instanceof Set) return value
  return Redacted.isRedacted(value) ? [Redacted.value(value)] : Object.values(value)
}
