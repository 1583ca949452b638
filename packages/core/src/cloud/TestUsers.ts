/** Tells `Sim.check` how a person gets past the login. Nothing else uses it. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"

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

/** `R`: a check provides `Client` and `Database`. @category models */
export interface SignUps<R> {
  /** Makes an account with a session. `others` have signed up before. */
  signUp(person: Person, others: ReadonlyArray<TestUser>): Effect.Effect<TestUser, unknown, R>
  /** Ends that session. From then on, no call of the user may succeed. */
  signOut?(user: TestUser): Effect.Effect<unknown, unknown, R>
}

/**
 * A library of accounts provides it to the node, so that a check needs no options `signUp` and `signOut`.
 *
 * @category services
 */
export class TestUsers extends Context.Service<TestUsers, SignUps<any>>()(
  "@distri/core/cloud/TestUsers"
) {}
