/**
 * What a user may do with an exposed collection (GW3, GW14). HTTP and the WebSocket only translate their
 * requests into those of the database, and decide nothing themselves, so they cannot differ.
 *
 * The gateway's schema is the whole collection to a user: stored fields that it lacks are *hidden*.
 */
import type * as Collection from "@distri/database/collection/Collection"
import type { Found } from "@distri/database/protocol/Documents"
import { codecOf, type DocumentCodec, findTextOrder } from "@distri/functions/node/Inspection"
import { operatorNames, type UpdateDocument } from "@distri/store/command/Command"
import {
  BatchRefused,
  DuplicateKey,
  FilterError,
  InvalidCommand,
  InvalidDocument,
  InvalidQuery
} from "@distri/store/command/Refusal"
import { equals } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import { unshared } from "@distri/rpc/codec/values/unshared"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import type { Permission, User } from "../GatewayOptions.ts"
import type { Auth } from "../auth.ts"
import { declaredPart, type Types, typesOf } from "../storedTypes.ts"
import { newDocumentSchema, strictDecoder } from "../typedWrites.ts"
import { findMistake, type Mistake, type Request } from "./namedFields.ts"

export type Use = "read" | "add" | "change"

/** A change needs `read` too, because its result can reveal the contents of a stored document. */
const actions = { read: ["read"], add: ["write"], change: ["write", "read"] } as const

export const permissionsTo = (use: Use, name: string): ReadonlyArray<Permission> =>
  actions[use].map((action) => ({ action, name }))

/** A clash in a unique index names the other document. Only a user who may read it learns its id. */
export const withoutOtherId = (auth: Auth, user: User) => {
  const hide = <E>(error: E): E => {
    if (error instanceof BatchRefused)
      return new BatchRefused({ position: error.position, reason: hide(error.reason) }) as E
    if (!(error instanceof DuplicateKey) || error.index === "_id") return error
    const { collection, index } = error
    return auth.denialReason(user, { action: "read", name: collection }) === undefined
      ? error
      : (new DuplicateKey({ collection, index, id: "(hidden)" }) as E)
  }
  return hide
}

export type Rules = ReturnType<typeof of>

export const of = memoize((definition: Collection.Any) => {
  const types = typesOf(definition.document)
  const NewDocument = newDocumentSchema(definition.document)
  const decodeNew = strictDecoder<{ readonly _id?: string }>(NewDocument)
  const decode = Schema.decodeUnknownExit(unshared(definition.document))
  const fits = (document: Fields) => decode(document)._tag === "Success"
  const codec = codecOf(definition)
  const check = <E>(request: Request, toError: (mistake: Mistake) => E) => {
    const mistake = findMistake(request, types)
    if (mistake === undefined) {
      const asText = findTextOrder(definition, request)
      return asText === undefined ? Effect.void : Effect.fail(new FilterError(asText))
    }
    const { issue, member, path } = mistake
    return Effect.fail(
      member === "filter" || member === "if" ? new FilterError({ path, issue }) : toError(mistake)
    )
  }
  return {
    definition,
    types,
    NewDocument,
    fits,
    decodeNew: (document: Fields) =>
      Effect.andThen(checkNewId(document["_id"]), decodeNew(document)),
    decodeWhole: strictDecoder(definition.document),
    /** For a query, a count, an aggregation or a watch. */
    checkRead: (request: Request) =>
      check(request, (mistake) => new InvalidQuery(atMember(mistake))),
    /** For an update or a delete. */
    checkWrite: (request: Request) =>
      Effect.andThen(
        request.upsert === true ? checkNewId(request.id ?? idIn(request.filter)) : Effect.void,
        check(request, (mistake) =>
          writtenMembers.has(mistake.member)
            ? new InvalidDocument({ path: mistake.path, issue: mistake.issue })
            : new InvalidCommand(atMember(mistake))
        )
      ),
    keepHiddenFields: (update: typeof UpdateDocument.Type) => keepHiddenFields(update, types),
    /** A stored document without its hidden fields. */
    visible: (stored: Fields): Effect.Effect<Fields> =>
      definition.upgrades?.length && !fits(stored)
        ? visibleBeforeUpgrade(stored, codec, types)
        : Effect.succeed(declaredPart(stored, types) as Fields)
  }
})

const writtenMembers: ReadonlySet<string> = new Set([...operatorNames, "replace"])

const atMember = ({ issue, member, path }: Mistake) => ({
  path: member,
  issue: `${issue}: "${path}"`
})

const idIn = (filter: unknown) => (filter as Fields | undefined)?.["_id"]

const checkNewId = (id: unknown) =>
  id === "." || id === ".."
    ? Effect.fail(new InvalidDocument({ path: "_id", issue: `no URL can name the id "${id}"` }))
    : Effect.void

/** Turns a replacement into an update of the declared fields. */
const keepHiddenFields = (update: typeof UpdateDocument.Type, types: Types) => {
  const { replace, ...rest } = update
  // The database refuses a replacement that has operators too.
  if (replace === undefined || operatorNames.some((name) => name in update)) return update
  const objects = types.filter((type) => type._tag === "Objects")
  // A record declares every name, and so hides none.
  if (objects.some(({ indexSignatures }) => indexSignatures.length > 0)) return update
  const names = objects.flatMap((type) => type.propertySignatures.map(({ name }) => String(name)))
  return {
    ...rest,
    set: Record.filter(replace, (id, name) => name !== "_id" || id !== update.id),
    unset: [...new Set(names)].filter((name) => name !== "_id" && !Object.hasOwn(replace, name))
  }
}

/** The page upgrades a document itself, so it also gets the fields that an upgrade reads or changes. */
const visibleBeforeUpgrade = Effect.fnUntraced(function* (
  stored: Fields,
  { upgrade }: DocumentCodec<unknown>,
  types: Types
) {
  const upgradeAll = (document: Fields) =>
    Effect.orElseSucceed(upgrade({ document, rev: 0 } as Found), () => document)
  const upgraded = yield* upgradeAll(stored)
  const visible = { ...(declaredPart(stored, types) as Fields) }
  for (const [name, value] of Object.entries(stored))
    if (!Object.hasOwn(upgraded, name) || !equals(value, upgraded[name]!)) visible[name] = value
    else if (!Object.hasOwn(visible, name)) {
      // An upgrade such as `{ ...old, name: old.login }` reads a field that it leaves in place.
      const without = yield* upgradeAll(Record.filter(stored, (_, other) => other !== name))
      const isRead = Object.keys(upgraded).some(
        (other) => other !== name && !Object.hasOwn(without, other)
      )
      if (isRead) visible[name] = value
    }
  return visible
})
