/** What the option `accounts` needs of a library that has the routes of a login, such as `distri/better-auth`. */
import type { Client } from "@distri/core/Client"
import type { Any as UserType } from "@distri/rpc/service/User"
import type * as Effect from "effect/Effect"
import type { Credentials, User } from "./GatewayOptions.ts"
import type { CloudError } from "./http/problem.ts"

/** @category models */
export interface Accounts<U extends User = User> {
  /** The type of user that a login is. */
  readonly user: UserType
  /** Where browsers find its routes, such as `/api/auth`. */
  readonly path: string
  /** Where they find the gateway, if that is set. Its name counts as one of `hosts`. */
  readonly origin: string | undefined
  /** Throws if it cannot work at such a gateway. `isNamed`: that has `hosts` or `tls`. */
  readonly check: (gateway: { readonly isNamed: boolean; readonly isLoopback: boolean }) => void
  readonly authenticate: (
    credentials: Credentials
  ) => Effect.Effect<U | undefined, CloudError, Client>
  /** Whether `authenticate` counts against a limit of this user, and so runs for each call on a WebSocket too. */
  isCounted(user: U): boolean
  readonly respond: (request: AccountRequest) => Effect.Effect<AccountResponse, CloudError, Client>
}

/** @category models */
export interface AccountRequest {
  readonly method: string
  /** The path as browsers know it, and the query. */
  readonly target: string
  /** `distri-address` has the visitor's address. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
  /** The gateway's option. */
  readonly origins: ReadonlyArray<string>
}

/** @category models */
export interface AccountResponse {
  readonly status: number
  readonly headers: ReadonlyArray<readonly [string, string]>
  readonly body: Uint8Array
}
