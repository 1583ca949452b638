/** Signs the people of a check up and out, as its options or a Layer of the node say (SIM47). */
import type { Client } from "@distri/core/Client"
import { type Person, type SignUps, TestUsers } from "@distri/core/cloud/TestUsers"
import type { Database } from "@distri/database/node/Database"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Machine } from "../program/Machine.ts"
import type { CheckOptions } from "./CheckOptions.ts"
import { userSchemasOf } from "./declared.ts"
import * as Json from "./json.ts"
import type { Memory } from "./Memory.ts"
import { show } from "./Violation.ts"

export type Accounts = SignUps<Client | Database>

export const names = ["ada", "bob", "cleo", "dan", "eve", "finn", "gus", "hana", "ida", "jon"]
/** So many have a session at a time: enough for two tenants, and for several roles in one. */
export const crowd = 5

export const accountsOf = (
  { signOut, signUp }: Pick<CheckOptions, "signOut" | "signUp">,
  { cloud, services }: Machine
): Accounts | undefined => {
  const provided = Context.getOrUndefined(Context.merge(cloud.context!, services!), TestUsers)
  const accounts = signUp ? { signUp } : provided
  return accounts && { ...accounts, ...(signOut && { signOut }) }
}

export const signUp = Effect.fnUntraced(function* (
  accounts: Accounts,
  memory: Memory,
  name: string,
  node: Machine
) {
  const person: Person = { name, email: `${name}@example.com`, password: `${name}-Passw0rd-2468` }
  const user = yield* accounts.signUp(person, memory.users)
  const kinds = userSchemasOf(node)
  if (kinds.length > 0 && kinds.every((schema) => Option.isNone(Json.decode(schema, user))))
    return yield* Effect.fail(
      `${show(user)} does not match the User schema of any service; return what authenticate returns`
    )
  memory.noteSignUp(person, user)
})
