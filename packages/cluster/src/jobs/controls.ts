/**
 * The stored format of flow control. The collection exists only in a cloud that uses it.
 *
 * A _scope_ is the hash of a queue or of one of its groups. It has up to three kinds of documents:
 *
 * - `SCOPE/claims`: the recent claims, for rates. That of a queue also has its turns and its declared limits, and its
 *   revision orders all claims from its lanes.
 * - `SCOPE/stop`: a pause.
 * - `SCOPE/stop/ATTEMPT`: a hold by a `RetryAfterError`, until `expiresAt`.
 */
import * as Collection from "@distri/database/collection/Collection"
import type { Documents, Found } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { prefix } from "../storage/collections.ts"
import { hashOf } from "../storage/envelopes.ts"
import type * as Rate from "./pure/Rate.ts"

const optional = Schema.optionalKey

const Limits = Schema.Struct({
  running: optional(Schema.Number),
  rates: Schema.Array(Schema.Struct({ jobs: Schema.Number, perMs: Schema.Number }))
})
export type Limits = typeof Limits.Type

export class Controls extends Collection.make(`${prefix}controls`, {
  document: Schema.Struct({
    _id: Schema.String,
    /** The name of the queue. */
    name: Schema.String,
    /** Of a pause or hold: the name of its group. */
    group: optional(Schema.String),
    expiresAt: optional(Schema.Date),
    /** All claims that count, except the latest. */
    history: optional(Schema.Array(Schema.Tuple([Schema.Number, Schema.Number, Schema.Number]))),
    /** The latest claim is apart, because only the log knows its time. */
    latest: optional(Schema.Struct({ count: Schema.Number, windowMs: Schema.Number })),
    latestAt: optional(Schema.Date),
    /** Of a queue: grows with each claim, because an update that changes nothing keeps the revision. */
    claims: optional(Schema.Number),
    /** By priority: the lane that was served last. */
    turns: optional(Schema.Array(Schema.String)),
    /** For operators: the options of the consumer that has started last. */
    declared: optional(
      Schema.Struct({ limits: Limits, groupLimits: Limits, hasGroups: Schema.Boolean })
    ),
    /** See `pure/Contention.ts`. */
    claimer: optional(Schema.String),
    leavesWork: optional(Schema.Boolean),
    reservedBy: optional(Schema.String)
  }),
  expires: "expiresAt"
}) {}
export type Control = Collection.Type<typeof Controls>

const { collection } = Controls

/** Without `group`, the scope of the whole queue. It differs from the ids and keys of jobs, which hash two names. */
export const scopeOf = (queue: string, group?: string): string =>
  group === undefined ? hashOf(queue) : hashOf(queue, "group", group)

export const claimsIdOf = (scope: string): string => `${scope}/claims`
export const updateOfClaims = (scope: string) =>
  ({ _tag: "UpdateDocument", collection, id: claimsIdOf(scope) }) as const
/** Refused if another claim has committed since `last`. */
export const claimOn = (queue: string, last: Found<Control>) =>
  ({ ...updateOfClaims(queue), ifRev: last.rev, inc: { claims: 1 } }) as const
export const pauseIdOf = (scope: string): string => `${scope}/stop`

/** The scope of a pause or hold. Undefined for another document. */
export const stoppedBy = (id: string): string | undefined => {
  const [scope, kind] = id.split("/")
  return kind === "stop" ? scope : undefined
}

export const historyOf = (control: Control | undefined): ReadonlyArray<Rate.Claim> => {
  if (control?.latest === undefined) return []
  const { history = [], latest, latestAt } = control
  return [...history, [latestAt!.getTime(), latest.count, latest.windowMs]]
}

export const pauseOf = (name: string, group: string | undefined) =>
  ({
    _tag: "UpdateDocument",
    collection,
    id: pauseIdOf(scopeOf(name, group)),
    set: { name, ...(group !== undefined && { group }) },
    upsert: true
  }) as const

/** Each hold has its own document, so that a later, shorter one does not end an earlier one. */
export const holdOf = (
  name: string,
  group: string | undefined,
  attempt: string,
  delayMs: number
): SingleOperation => {
  const pause = pauseOf(name, group)
  return { ...pause, id: `${pause.id}/${attempt}`, currentDate: { expiresAt: Math.ceil(delayMs) } }
}

export const create = ({ execute }: Documents) =>
  execute({ _tag: "CreateCollection", collection, expires: "expiresAt" }).pipe(
    Effect.catchTag("CollectionExists", () => Effect.void),
    Effect.asVoid
  )
