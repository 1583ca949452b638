/** The hashes, names and texts by which work is stored and shown. */
import { Masker } from "@distri/features/monitoring/failures/Masker"
import { maskFor } from "@distri/features/monitoring/failures/output"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import * as Sha256 from "@distri/rpc/base/sha256"
import * as Cause from "effect/Cause"
import type * as Envelope from "effect/cluster/Envelope"
import * as Snowflake from "effect/cluster/Snowflake"
import * as DateTime from "effect/DateTime"
import * as Hex from "effect/encoding/Hex"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import type { Request } from "./collections.ts"
import { workflowPrefix } from "./effectInternals.ts"

export const hashOf = (...names: ReadonlyArray<string>): string =>
  Hex.encode(Sha256.of(JSON.stringify(names)).subarray(0, 16))

/** The key in `receipts` of the block `name`. A path takes digits for an index, so it begins with a letter. */
export const receiptKeyOf = (name: string): string => `b${hashOf(name)}`

export const hashOfEntity = (address: { readonly entityType: string; readonly entityId: string }) =>
  hashOf(address.entityType, address.entityId)

export const envelopeOf = (request: Request): Envelope.PartialRequestEncoded =>
  JsonMarks.parse(request.envelope) as Envelope.PartialRequestEncoded

/** When a request or reply was made, by the clock of its node. */
export const timeOf = (id: string): number => Snowflake.timestamp(Snowflake.Snowflake(id))

/** Ids grow with time, and are decimal numbers. */
export const compareIds = (one: string, other: string): number =>
  one.length - other.length || (one < other ? -1 : Number(one > other))

export const dateOf = (ms: number): Date => DateTime.toDateUtc(DateTime.makeUnsafe(ms))

export const entityOfRun = (workflow: string, executionId: string): string =>
  hashOf(workflowPrefix + workflow, executionId)

/** Makes a text fit for an operator and for the database, which refuses half a character. */
export const shorten = (text: string): string =>
  text.length <= 2000
    ? text.toWellFormed()
    : `${text
        .slice(0, 1999)
        .replace(/[\uD800-\uDBFF]$/, "")
        .toWellFormed()}…`

/** Returns a test that holds once for each of the first thousand causes, so that a log is not flooded. */
export const makeIsNew = () => {
  const seen = new Set<string>()
  return (cause: string): boolean => seen.size < 1000 && !seen.has(cause) && !!seen.add(cause)
}

/** Names a request in a log. */
export const describeRequest = (request: Request): string => {
  const { address, tag } = envelopeOf(request)
  return `the message ${request._id} (${request.entityType}.${tag} to ${JSON.stringify(address.entityId)})`
}

export const hashOfWrites = (operations: ReadonlyArray<unknown>): string =>
  hashOf(JSON.stringify(operations, (_, value) => (typeof value === "bigint" ? `${value}` : value)))

/** Stored JSON as an operator sees it (WF93). */
export const asText = (json: unknown, masker = new Masker(), schema?: Schema.Top): string =>
  shorten(masker.json(json, schema))

/** Without the secrets of `payload` (WF93). A program may throw anything, also what throws when it is read. */
export const textOfCause = (cause: Cause.Cause<unknown>, payload: unknown): string =>
  shorten(
    Result.getOrElse(
      Result.try(() => maskFor(payload)(Cause.pretty(cause))),
      () => "it has failed with a value that cannot be printed"
    )
  )

export const messageOf = (cause: Cause.Cause<unknown>): string => {
  const error = Cause.squash(cause)
  return error instanceof Error ? error.message : String(error)
}
