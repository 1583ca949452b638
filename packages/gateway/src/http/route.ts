/** Defines a route. One definition both handles the requests and describes them in the OpenAPI document. */
import type * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import type { Permission } from "../GatewayOptions.ts"
import type { Exchange } from "./exchange.ts"
import type { Failure } from "./problem.ts"

export interface Route {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE"
  /** A segment such as `{id}` stands for any. */
  readonly path: string
  /** The user needs all of these permissions. If the field is absent, the route needs no login. */
  readonly permissions?: ReadonlyArray<Permission>
  /** Whether the request has a proof of its own, and so needs no login and no permission. */
  readonly admitsWithoutLogin?: (exchange: Exchange) => Effect.Effect<boolean, Failure>
  /** The route also serves requests without a login. */
  readonly admitsGuests?: boolean
  /** Skips the check of the `Host` header, so that health probes can use any host name. */
  readonly allowsAnyHost?: boolean
  /** Exempts the route from `limits.requestsMax`. Its handler must not wait, or requests would pile up. */
  readonly isUnlimited?: boolean
  /** The response is an event stream that an `EventSource` may follow. */
  readonly hasEvents?: boolean
  /** Decodes the request's body for `handle`. The body is read only if the route also has `permissions`. */
  readonly decode?: (body: Uint8Array, exchange: Exchange) => Effect.Effect<unknown, Failure>
  /** In place of `decode`, for a body that `handle` gets as a stream. It reads the body itself. */
  readonly receive?: (exchange: Exchange) => Effect.Effect<unknown, Failure>
  /** Handles the request of `exchange` and writes its response. */
  readonly handle: (exchange: Exchange, body: unknown) => Effect.Effect<void, Failure>
}

export interface ApiRoute extends Route {
  readonly operation: Operation
}

/** The route's OpenAPI operation. */
export interface Operation {
  readonly id: string
  readonly tag: string
  readonly summary: string
  /** Default: each parameter of the path is a string. */
  readonly path?: ParameterSchemas
  readonly query?: ParameterSchemas
  /** The names in `query` that a request must have. */
  readonly required?: ReadonlyArray<string>
  readonly headers?: ParameterSchemas
  readonly body?: Content | undefined
  /** What a request may send in place of `body`. */
  readonly otherBody?: Content | undefined
  /** Keyed by HTTP status. `undefined` means no body. */
  readonly responses: Readonly<Record<number, Content | undefined>>
}

/** Parameters or headers by name. */
export type ParameterSchemas = Readonly<Record<string, Schema.Top>>

export interface Content {
  /** The media type, such as `text/plain`. */
  readonly type: string
  /** Describes the body, each event, or the `error` field of an error response. Absent for bytes and text. */
  readonly schema?: Schema.Top
}
