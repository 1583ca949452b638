/** The options of `Gateway.layer`: what it exposes, to which users, and within which limits. */
import type * as Collection from "@distri/database/collection/Collection"
import type { Any as UserType } from "@distri/rpc/service/User"
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as Schema from "effect/Schema"
import type { IncomingMessage } from "node:http"
import type { Duplex } from "node:stream"
import type { Accounts } from "./Accounts.ts"

/** A logged-in user. Idempotency keys are scoped by `id`. Extend it with your own fields. @category models */
export interface User {
  readonly id: string
}

/** The parts of a request that can identify its user. @category models */
export interface Credentials {
  /** From `Authorization: Bearer TOKEN` or `Token TOKEN`, or from the option `token` of `GatewayClient.layer`. */
  readonly token: string | undefined
  readonly cookies: Readonly<Record<string, string | undefined>>
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string | ReadonlyArray<string> | undefined>>
}

/** What a request wants to do. @category models */
export interface Permission {
  /**
   * `call` a service, `read` or `write` a collection, or `monitor` the metrics.
   * An update or a delete needs both `write` and `read`.
   */
  readonly action: "call" | "read" | "write" | "monitor"
  /** The name of the service or collection, or `metrics`. */
  readonly name: string
  /** For `call`: the decoded payload. */
  readonly payload?: unknown
}

/** A field of a payload that does not fit its schema. @category models */
export interface Issue {
  readonly path: ReadonlyArray<string | number>
  readonly message: string
}

/** The body of an error response (RFC 9457), unless `errors.format` replaces it. @category models */
export interface ProblemDetails {
  readonly title: string
  readonly status: number
  /** The name of the error, for programs. */
  readonly code: string
  /** The cause and the remedy, for people. */
  readonly detail: string
  /** The typed error of a service, as JSON. */
  readonly error?: unknown
  readonly issues?: ReadonlyArray<Issue> | undefined
}

/** @category models */
export interface ErrorFormat {
  /** Returns the JSON body of an error response. */
  readonly format?: (problem: ProblemDetails) => unknown
  /** Describes that body in the OpenAPI document. */
  readonly schema?: Schema.Top
  /** The status of an invalid request. Default 400. */
  readonly invalidStatus?: 400 | 422
}

/** @category models */
export interface GatewayLimits {
  /** Bytes of one request body, without its `Service.file`. Default 1 MiB. The limits of the service and the node also apply. */
  readonly bodyBytesMax: number
  /**
   * Bytes buffered for all clients together. Default 64 MiB, or a quarter of a smaller heap. The limit applies
   * separately to request bodies, unsent responses and WebSocket requests.
   */
  readonly bufferBytesMax: number
  /** Open streams, uploads and WebSockets. Default 4,000: a node allows 4,096 per connection by default. */
  readonly streamsMax: number
  /** Requests in progress, including streams. Default 10,000. Beyond twice as many connections, idle ones are closed. */
  readonly requestsMax: number
}

/** @category models */
export interface GatewayOptions<U extends User = User, E = never, R = never, RoutesR = never> {
  /** Default `127.0.0.1:8080`. Port 0 takes a free port. */
  readonly listen?: string | undefined
  /** The services to expose, as a list or an `RpcGroup`. Default: none. */
  readonly services?: ReadonlyArray<Rpc.Any> | { readonly requests: ReadonlyMap<string, Rpc.Any> }
  /** The collections to expose. The gateway does not create them. Default: none. */
  readonly collections?: ReadonlyArray<Collection.Any>
  /**
   * Returns the user of a request, or `undefined` for status 401. Runs for each request, and again every
   * minute for an open stream. After 10 s without a result, the status is 503.
   * A request without a token and a user may still call the services whose user is optional.
   * `"anyone"` makes the gateway public: it admits all requests as the user `anonymous`.
   * Without this option or `accounts`, services and collections are only for this machine: the gateway must
   * listen on loopback, and refuses the requests that a proxy has forwarded.
   */
  readonly authenticate?:
    | "anyone"
    | ((
        credentials: Credentials
      ) => Effect.Effect<U | undefined, unknown, R> | PromiseLike<U | undefined>)
  /**
   * The type of user that `authenticate` returns, such as `Me`. Required if the services have several types.
   * Each other type needs a lookup, which says who has that type.
   */
  readonly user?: UserType | undefined
  /** From `BetterAuth.make`, in place of `authenticate`: serves its routes, and makes its session or API key the user. */
  readonly accounts?: Accounts<U> | undefined
  /**
   * Returns `true` to allow a request. Default: every user may use all that is exposed. For a call without a
   * login, it gets the user `{ id: "anonymous" }`.
   */
  readonly authorize?: (user: U, permission: Permission) => boolean
  /**
   * The bearer token with which a scraper reads `/metrics`: at least 16 characters. If the nodes have users, nothing
   * else may. Default: `DISTRI_METRICS_TOKEN`.
   */
  readonly metricsToken?: string | undefined
  /**
   * The request headers that reach the middleware of services, such as `accept-language`. Default: none, so
   * that tokens and cookies stay at the gateway. A page can choose their values, unless a proxy sets them.
   */
  readonly forwardHeaders?: ReadonlyArray<string>
  /**
   * The names that a request's `Host` header may have, such as `api.example.com`. Other names get status 421.
   * IP addresses and `localhost` are always accepted.
   */
  readonly hosts?: ReadonlyArray<string>
  /** Other origins whose pages may use the gateway, such as `https://app.example.com`. Default: none. */
  readonly origins?: ReadonlyArray<string>
  /**
   * The paths to which a page of any site may post a form, such as the callback of an identity or payment provider.
   * Such a request has no login, so its handler has to verify what it gets. Default: none.
   */
  readonly crossSiteForms?: ReadonlyArray<string>
  /** A certificate chain and its private key, as PEM text. Default: plain HTTP. */
  readonly tls?: { readonly cert: string; readonly key: string } | undefined
  /**
   * Routes of Effect's `HttpRouter` for all other paths, such as a login or `HttpStaticServer.layer`.
   * `hosts` and `origins` apply to them; `authenticate` does not.
   */
  readonly routes?: Layer.Layer<never, E, RoutesR>
  /** A folder of static files, such as a built page. Its `index.html` also answers the paths of that page. */
  readonly files?: string | undefined
  /** Replaces the format of error responses. */
  readonly errors?: ErrorFormat | undefined
  /** Names the API in `/openapi.json` and `/docs`. Neither needs a login; `false` removes them. */
  readonly docs?:
    | false
    | { readonly title?: string; readonly version?: string; readonly description?: string }
  readonly limits?: Partial<GatewayLimits>
  /**
   * The path under which a proxy offers the gateway, such as `/api`. The URLs in responses begin with it.
   * Requests are accepted with and without it, so the proxy may pass it on or remove it.
   */
  readonly basePath?: string | undefined
  /**
   * The proxies that may name a visitor's address, for a `limit` by address. A list has their addresses, such as
   * `["10.0.0.0/8"]`. A number says how many each request passes, and is safe only if none can go around them.
   * Default: a proxy on this machine's loopback addresses. `0` trusts none.
   */
  readonly trustProxy?: number | ReadonlyArray<string> | undefined
  /** The header in which they name it, such as `forwarded` or `x-real-ip`. Default `x-forwarded-for`. */
  readonly proxyHeader?: string | undefined
  /** How long an idle connection stays open. It has to exceed the proxy's own limit. Default 620 s. */
  readonly keepAliveTimeout?: Duration.Input | undefined
  /**
   * How long a gateway that stops goes on serving while `/health/ready` fails, so that a load balancer can
   * take it out. Default 5 s; none if it exposes nothing, or is on loopback without `hosts` and `basePath`.
   */
  readonly stopDelay?: Duration.Input | undefined
  /** How long running requests may take to finish when the gateway stops. Default 20 s. */
  readonly drainTimeout?: Duration.Input
}

/** The options of a gateway in another server, which has the socket. @category models */
export type MountOptions<U extends User = User, E = never, R = never, RoutesR = never> = Omit<
  GatewayOptions<U, E, R, RoutesR>,
  "listen" | "tls" | "keepAliveTimeout" | "stopDelay"
>

/** The cloud of a mounted gateway. @category models */
export interface CloudOptions {
  /** Default: `DISTRI_NODES`. */
  readonly seeds?: ReadonlyArray<string> | undefined
  /** The path of a key file, or its contents. Default: `DISTRI_KEY`. */
  readonly key?: string | undefined
  /** Connects only to a cloud with this name. Default: any. */
  readonly cluster?: string | undefined
}

/** A gateway without a socket of its own. Its functions need no `this`. @category models */
export interface GatewayHandler {
  /** Answers a request. An abort of its signal, or a cancellation of the response's body, interrupts it. */
  readonly fetch: (request: Request) => Promise<Response>
  /** Like `fetch`, with the remote address of the request's socket, which a `limit` by address needs. */
  readonly fetchFrom: (address: string | undefined, request: Request) => Promise<Response>
  /** Serves the WebSocket, as a listener for the event `upgrade` of a server of `node:http`. */
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Uint8Array) => void
}

/** @category models */
export interface MountedGateway extends GatewayHandler, AsyncDisposable {
  /** Ends the streams, finishes the running requests, and disconnects. Later requests get status 503. */
  readonly close: () => Promise<void>
}
