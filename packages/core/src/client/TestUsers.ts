/** Tells `Sim.check` how a person gets past the login. Nothing else uses it. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Client } from "./Client.ts"
import type { Database } from "../database/node/Database.ts"

/** What a gateway's `authenticate` would return. @category models */
export interface TestUser {
  readonly id: string
  readonly [field: string]: unknown
}

/** Somebody whom the check has made up. @category models */
export interface Person {
  readonly name: string
  readonly email: string
  readonly password: string
}

/**
 * A library of accounts provides it to the node, so that a check needs no options `signUp` and `signOut`.
 *
 * @category services
 */
export class TestUsers extends Context.Service<
  TestUsers,
  {
    /** Makes an account with a session. `others` have signed up before. */
    signUp(
      person: Person,
      others: ReadonlyArray<TestUser>
    ): Effect.Effect<TestUser, unknown, Client | Database>
    /** Ends that session. From then on, no call of the user may succeed. */
    signOut?(user: TestUser): Effect.Effect<unknown, unknown, Client | Database>
  }
>()("@distri/core/client/TestUsers") {}
