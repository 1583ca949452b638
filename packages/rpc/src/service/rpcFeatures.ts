/**
 * The features of Effect's `Rpc` that a definition can carry. Each works, or is refused by name (OP3).
 * `invoke.ts` has those that a handler can return.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Parts from "../codec/values/Parts.ts"
import type { Any } from "./Service.ts"
import { defaultBytesCodec, defectAdvice, OptionsAnnotation, optionsOf } from "./serviceOptions.ts"
import { clientSuffix } from "../base/effectInternals.ts"

/** The methods by which Effect derives an `Rpc` from another, and whether each changes the name or a schema. */
const redefines = {
  middleware: false,
  annotate: false,
  annotateMerge: false,
  prefix: true,
  setPayload: true,
  setSuccess: true,
  setError: true
}
type Derive = (...args: ReadonlyArray<unknown>) => Any

/**
 * Adds methods such as `toLayer` to `service`, and to each service that is derived from it.
 *
 * @category constructors
 */
export const withMethods = (service: Any, methodsOf: (service: Any) => object): Any => {
  refuseClientMiddleware(service)
  const derivers = Object.entries(redefines).map(([method, isRedefinition]) => {
    const derive = (service as unknown as Record<string, Derive>)[method]!.bind(service)
    const deriveWithMethods: Derive = (...args) => {
      const { kind } = optionsOf(service)
      // The handler's layer stores and sends results with the name and the schemas that it was made for.
      if (isRedefinition && kind !== undefined)
        throw new TypeError(
          `${method} cannot change the ${kind} ${service._tag}; give the final name and schemas to make`
        )
      return withMethods(withCurrentBytes(service, derive(...args)), methodsOf)
    }
    return [method, deriveWithMethods]
  })
  return Object.assign(service, methodsOf(service), Object.fromEntries(derivers))
}

/**
 * Makes calls by name follow a changed schema. A default codec is made anew. One from the option `bytes` was
 * written for the earlier schema, so its values must also pass the new one.
 */
const withCurrentBytes = (earlier: Any, service: Any): Any => {
  const isSamePayload = earlier.payloadSchema === service.payloadSchema
  const isSameSuccess = earlier.successSchema === service.successSchema
  if (isSamePayload && isSameSuccess) return service
  const options = optionsOf(service)
  const { decode, encode } = options.bytes
  const { input, output, payload, success } = Parts.of(service)
  const [earlierDefault, bytes] = [defaultBytesCodec(earlier), { ...defaultBytesCodec(service) }]
  if (decode !== earlierDefault.decode) {
    const conform = conformTo(input ?? payload)
    bytes.decode = isSamePayload ? decode : (...args) => Effect.flatMap(decode(...args), conform)
  }
  if (encode !== earlierDefault.encode) {
    const conform = conformTo(output ?? success)
    bytes.encode = isSameSuccess ? encode : (value) => Effect.flatMap(conform(value), encode)
  }
  return (service as Rpc.Rpc<string>).annotate(OptionsAnnotation, { ...options, bytes })
}

/** Checks a decoded value, and drops the fields that `schema` lacks. */
const conformTo = (schema: Schema.Top) => {
  const decode = Schema.decodeUnknownEffect(Schema.toType(schema))
  return (value: unknown) => Effect.mapError(decode(value), ({ message }) => message)
}

/** Throws if a middleware depends on its half in the client, which no client of Distri runs. @category predicates */
export const refuseClientMiddleware = ({ _tag, middlewares }: Any): void => {
  for (const { key, requiredForClient } of middlewares ?? [])
    if (requiredForClient)
      throw new TypeError(
        `the middleware ${key} of ${_tag} has requiredForClient, but a Client runs no middleware; remove that option, and set headers with RpcClient.withHeaders`
      )
}

const clientLayerIssue = (key: string) =>
  `the middleware ${key} has an RpcMiddleware.layerClient, but a Client runs no middleware; set headers with RpcClient.withHeaders`

/** Throws if a call would ignore a feature of `service`, or the client's half of one of its middleware. */
export const refuseInCaller = (
  service: Any,
  context: Context.Context<never>,
  layerContext = context
): void => {
  if (!supported.has(service)) refuseUnsupported(service)
  if (service.middlewares.size === 0) return
  for (const { key } of service.middlewares)
    if ([context, layerContext].some(({ mapUnsafe }) => mapUnsafe.has(key + clientSuffix)))
      throw new TypeError(clientLayerIssue(key))
}

const supported = new WeakSet<Any>()

/**
 * For the start of a client, which does not know the middleware of a node's groups. Not an error, because the
 * layer may be meant for an `RpcClient` in the same program.
 */
export const warnOfClientLayers = (context: Context.Context<never>): Effect.Effect<void> =>
  Effect.forEach(
    Array.from(context.mapUnsafe).filter(
      ([key, value]) => key.endsWith(clientSuffix) && typeof value === "function"
    ),
    ([key]) => Effect.logWarning(clientLayerIssue(key.slice(0, -clientSuffix.length))),
    { discard: true }
  )

/** Throws if `service` has a feature that neither nodes nor clients implement. */
export const refuseUnsupported = (service: Any): void => {
  const { _tag, annotations, defectSchema } = service
  refuseClientMiddleware(service)
  if (defectSchema !== Schema.Defect())
    throw new TypeError(`${_tag} has the option defect, but ${defectAdvice}`)
  const [name] = Object.entries(Context.get(annotations, Rpc.ParseOptions))
    .filter(([option, value]) => value !== undefined && value !== defaultParsing[option])
    .map(([option]) => option)
  if (name !== undefined)
    throw new TypeError(
      `${_tag} has Rpc.ParseOptions with ${name}, which Distri's codecs do not take; remove the annotation. They run every check, and the option unknownFields decides on a payload's unknown fields`
    )
  supported.add(service)
}

const defaultParsing: Record<string, unknown> = {
  errors: "first",
  disableChecks: false,
  concurrency: 1
}

/** Whether a call of `service` gets a span on this side. */
export const isTraced = ({ annotations }: Any, side: "client" | "server"): boolean => {
  const sides = Context.get(annotations, Rpc.TracingEnabled)
  return sides === "both" || sides === side
}
