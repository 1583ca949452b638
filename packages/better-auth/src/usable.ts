/**
 * Refuses a write after which no call of a user could succeed (AC33).
 *
 * Only what a visitor can give counts. A schema may well keep out a user who is not verified yet, or lacks a role or a
 * field that a hook adds later.
 */
import { userMaxLength } from "@distri/rpc/request/Claims"
import * as Schema from "effect/Schema"
import * as SchemaIssue from "effect/SchemaIssue"
import { refusal } from "./refusals.ts"
import type { Settings } from "./settings.ts"

/** A user as better-auth returns it. */
type Row = Readonly<Record<string, unknown>>

/** `written`: the fields that the write sets. `before` is absent for a new user. */
export type CheckUser = (user: Row, written: ReadonlyArray<string>, before?: Row) => void

/** Leaves room for the id of the session. */
const lengthMax = userMaxLength - 128

export const make = ({ decodeUser, models, options, userFields }: Settings): CheckUser => {
  const { fields } = models["user"]!
  // That cache puts the whole user into cookies, and a server refuses long headers.
  const carried = options.session?.cookieCache?.enabled
    ? ["id", ...Object.keys(fields)]
    : userFields
  const lengthOf = (user: Row, keys = carried) =>
    JSON.stringify(Object.fromEntries(keys.map((key) => [key, user[key]]))).length

  return (user, written, before = {}) => {
    if (lengthOf(user) > Math.max(lengthMax, lengthOf(before))) {
      const [longest] = written
        .filter((key) => carried.includes(key))
        .toSorted((a, b) => lengthOf(user, [b]) - lengthOf(user, [a]))
      throw refusal(longest!, `is too long: a user has at most ${lengthMax} characters in all`)
    }
    const json = JSON.stringify({ ...user, emailVerified: true, sessionId: user["id"] })
    for (const { message, path } of issuesOf(() => decodeUser(json, { errors: "all" }))) {
      const key = String(path?.[0])
      if (written.includes(key) && fields[key]?.input !== false)
        throw refusal(key, `does not fit: ${message}`)
    }
  }
}

const format = SchemaIssue.makeFormatterStandardSchemaV1()

const issuesOf = (decode: () => unknown) => {
  try {
    decode()
    return []
  } catch (error) {
    if (Schema.isSchemaError(error)) return format(error.issue).issues
    throw error
  }
}
