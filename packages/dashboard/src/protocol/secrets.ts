/**
 * Keeps the hashes, tokens and keys of the accounts from the page (DA46).
 *
 * It goes by names, and asks no node. So it also holds for the models of any plugin, and for nodes of any release.
 */
import { Problem } from "@distri/gateway/Http"
import { isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"

const maskText = "••••••••"

const ofAccounts = /^(distri-)?auth-/
const secretName = /password|secret|token|key|hash|codes?$|config$|^sealed$/i
/** Such as `accessTokenExpiresAt`. */
const harmlessName = /[a-z](At|Id)$/

export const isSecret = (collection: string, field: string): boolean =>
  collection === "auth-verification"
    ? field === "identifier" || field === "value"
    : ofAccounts.test(collection) && secretName.test(field) && !harmlessName.test(field)

export const mask = (collection: string, document: Fields): Fields =>
  Record.map(document, (value, field) =>
    value !== null && isSecret(collection, field) ? maskText : value
  )

/** A filter or a sort would give a secret away letter by letter, and whoever sets one can log in with it. */
export const refuseSecrets = (collection: string, paths: ReadonlyArray<string>) => {
  const secret = paths.find((path) => isSecret(collection, path.split(".")[0]!))
  if (secret === undefined) return Effect.void
  const detail = `"${secret}" of "${collection}" is a secret, which the dashboard does not search, sort or change`
  return Effect.fail(new Problem(403, detail))
}

/** The paths that a filter names, at any depth. A search lists its paths as values. */
export const namesIn = (filter: Value, isSearch = false): ReadonlyArray<string> => {
  if (Array.isArray(filter)) return filter.flatMap((item) => namesIn(item, isSearch))
  if (!isObject(filter)) return isSearch && typeof filter === "string" ? [filter] : []
  return Object.entries(filter).flatMap(([name, member]) => [
    name,
    ...namesIn(member, isSearch || name === "$search" || name === "$near")
  ])
}
