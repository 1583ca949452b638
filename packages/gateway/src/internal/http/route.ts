/** Defines a route. One definition serves the requests and yields the route's part of the OpenAPI document. */
import type * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import type { Permission } from "../../GatewayOptions.ts"
import type { Exchange } from "./exchange.ts"
import type { Failure } from "./problem.ts"

export interface Route {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE"
  /** The last segment may be `{id}`. */
  readonly path: string
  /** The user needs all of them. If absent, the route needs no login. */
  readonly permissions?: ReadonlyArray<Permission>
  /** Probes reach the route under any host name. */
  readonly allowsAnyHost?: boolean
  /** Exempts the route from `limits.requestsMax`. Its handler must not wait. */
  readonly isUnlimited?: boolean
  /** Decodes the body for `handle`. If absent, the body is not read. */
  readonly decode?: (body: Uint8Array, exchange: Exchange) => Effect.Effect<unknown, Failure>
  readonly handle: (exchange: Exchange, body: unknown) => Effect.Effect<void, Failure>
}

export interface ApiRoute extends Route {
  readonly operation: Operation
}

export interface Operation {
  readonly id: string
  readonly tag: string
  readonly summary: string
  readonly query?: Parameters
  readonly headers?: Parameters
  readonly body?: Content | undefined
  /** By status. `undefined` means no body. */
  readonly responses: Readonly<Record<number, Content | undefined>>
}

/** Optional parameters by name. Each schema has a description. */
export type Parameters = Readonly<Record<string, Schema.Top>>

export interface Content {
  readonly type: string
  /** Of the body, of each event, or of the member `error` of a problem. Absent for bytes and plain text. */
  readonly schema?: Schema.Top
}
