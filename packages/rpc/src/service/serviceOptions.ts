/** The options of a service: their defaults, their checks, and the annotation that carries them. */
import * as Context from "effect/Context"
import { memoize } from "effect/Function"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Options from "../base/Options.ts"
import type { AccessKind, Callers, Concurrency, Repeat } from "../request/Access.ts"
import * as JsonCodec from "../codec/json/JsonCodec.ts"
import * as Parts from "../codec/values/Parts.ts"
import * as HttpRoute from "./HttpRoute.ts"
import type { Limits } from "./Limit.ts"
import type { Any, make } from "./Service.ts"
import * as User from "./User.ts"

/**
 * The options of a service, with defaults applied. `make` describes them.
 *
 * @category models
 */
export interface ServiceOptions {
  /** The service's category. It sets the defaults of `callers` and `always`. */
  readonly access: AccessKind
  /** Absent for an `Rpc` that was not created by `make`. `callersOf` then gives the default. */
  readonly callers?: Callers
  readonly repeat: Repeat
  readonly concurrency: Concurrency
  /** Served in every node state and under any load, and not counted by the service `Stats`. */
  readonly always: boolean
  /** The handler is a long poll: it mostly waits for an event. */
  readonly waits: boolean
  /** The service's size limit for a request body. The node's own limit also applies. */
  readonly bodyBytesMax: number
  readonly bytes: JsonCodec.AnyBytesCodec
  /** The end user that each call must carry, unless `isUserOptional`. */
  readonly user?: User.Any | undefined
  readonly isUserOptional?: boolean | undefined
  /** The route at which a gateway serves it. */
  readonly http?: HttpRoute.HttpRoute | undefined
  readonly limit?: Limits | undefined
  readonly unknownFields?: "ignore" | undefined
  /** Set by `Query.make` and `Mutation.make`. */
  readonly kind?: "query" | "mutation" | undefined
}

/**
 * The annotation that carries the options of a service.
 *
 * A plain `Rpc` without it gets the defaults of `make`. So it is never retried after it may have run.
 *
 * @category references
 */
export const OptionsAnnotation = Context.Reference<ServiceOptions | undefined>(
  "@distri/core/service/ServiceTraits",
  { defaultValue: () => undefined }
)

export const defaults = {
  access: "public",
  repeat: "once",
  concurrency: 256,
  waits: false,
  bodyBytesMax: Infinity
} as const

/**
 * The options of any `Rpc`. An `Rpc` that was not created by `make` gets the defaults.
 *
 * @category getters
 */
export const optionsOf = (service: Any): ServiceOptions =>
  Context.get(service.annotations, OptionsAnnotation) ?? {
    ...defaults,
    always: false,
    bytes: defaultBytesCodec(service)
  }

/** The same functions for the same schemas, by which a default is told from the option `bytes`. */
export const defaultBytesCodec = (service: Any): JsonCodec.AnyBytesCodec => {
  const { input, output, payload, success } = Parts.of(service)
  return { decode: decoderOf(input ?? payload), encode: encoderOf(output ?? success) }
}

const decoderOf = memoize(JsonCodec.makeDecoder)
const encoderOf = memoize(JsonCodec.makeEncoder)

/**
 * Who may call a service: `callers`, or else the default for `access`.
 *
 * @category getters
 */
export const callersOf = ({
  access,
  callers
}: {
  readonly access: AccessKind
  readonly callers?: Callers | undefined
}): Callers => callers ?? (access === "internal" ? "nodes" : "clients")

export type MakeOptions = NonNullable<Parameters<typeof make>[1]>

/** A node or peer checks `callers`, `access`, `repeat` and `concurrency` when it starts. */
export const optionTable: Options.Table<MakeOptions> = {
  payload: true,
  success: true,
  error: true,
  stream: Options.boolean,
  callers: true,
  access: true,
  repeat: true,
  concurrency: true,
  always: Options.boolean,
  waits: Options.boolean,
  bodyBytesMax: Options.nonNegative,
  user: (value) =>
    User.isUser(User.requiredOf(value) ?? value) ||
    `a class such as Me, in class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}`,
  limit: true,
  middleware: (value) =>
    (Array.isArray(value) && value.every((each) => RpcMiddleware.TypeId in Object(each))) ||
    "a list of classes of RpcMiddleware.Service: [Audit]",
  http: Options.text,
  unknownFields: Options.oneOf("ignore"),
  bytes: { decode: Options.callback, encode: Options.callback }
}

/** `user` and `http` as `ServiceOptions` has them. */
export const parsedOptions = (
  tag: string,
  { http, user }: { readonly http?: string; readonly user?: User.Any }
): Pick<ServiceOptions, "http" | "isUserOptional" | "user"> => {
  const route = typeof http === "string" ? HttpRoute.parse(http) : undefined
  if (typeof route === "string")
    throw new TypeError(`${tag}: the option http is "${http}", but ${route}`)
  const required = User.requiredOf(user)
  return {
    ...(user && { user: required ?? user }),
    ...(required && { isUserOptional: true }),
    ...(route && { http: route })
  }
}

export const defectAdvice =
  "a defect stays in the node's log, and the caller gets ServiceFailed; declare an error instead"

export const synonyms = {
  input: "payload",
  request: "payload",
  output: "success",
  result: "success",
  response: "success",
  failure: "error",
  route: "http",
  path: "http",
  allow: "callers",
  auth: "callers",
  authorize: "callers",
  rateLimit: "limit",
  throttle: "limit",
  defect: defectAdvice,
  primaryKey: `it would not prevent a second run; set repeat: "keyed", and give the call an idempotencyKey`
}

/** `toLayer(guard, handler)` would run the guard alone, and report its success. */
export const refuseGuard = (tag: string, second: unknown): void => {
  if (typeof second === "function")
    throw new TypeError(
      `toLayer of ${tag} takes one handler; only a query has a guard, so call yours at the start of the handler`
    )
}

export const findInOptions = Options.issueFinder("Service.make", optionTable, {
  synonyms: { ...synonyms, streaming: "stream", idempotent: "repeat", idempotency: "repeat" }
})
