/**
 * Turns typed calls into the bodies of requests, and back.
 *
 * A call leaves in the compact form. A node with other schemas refuses it, and sends its shape along. From
 * then on, calls of the service on that connection have the tolerant form, or fail here if none could succeed.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { ClientConnection, Reply } from "../ClientConnection.ts"
import type { Decoder, Encoder } from "../Duplex.ts"
import { bodiesOf, isDone, type TypedMode, type Unreadable } from "./bodies.ts"
import { checkOf, nothingLost } from "./jsonLoss.ts"
import { mismatchOf } from "./ValueMismatch.ts"
import type { Target } from "../Wire.ts"
import type { Repeat } from "../Access.ts"
import { compare, type Difference, schemaMismatch } from "./Compatibility.ts"
import * as Fingerprint from "./Fingerprint.ts"
import * as Parts from "./Parts.ts"
import type { VersionMismatch } from "../RpcError.ts"
import * as Service from "../Service.ts"
import { InvalidPayload } from "./JsonCodec.ts"
import * as Shape from "./Shape.ts"

export type Unfit = InvalidPayload | VersionMismatch

/** A body in one of its forms, and what its request begins with. */
export interface Form {
  readonly target: Target
  readonly body: Uint8Array
  readonly codecs: Codecs
}

/** For the rest of a call, which has the form of its request. */
export interface Codecs {
  /** Gives the result, or fails with the error of the service. */
  readonly decode: (reply: Reply) => Effect.Effect<unknown, unknown>
  readonly input?: Encoder<Unfit> | undefined
  readonly output?: Decoder<Unfit> | undefined
}

export interface Typed {
  readonly repeat: Repeat
  /** See `Request`. */
  readonly isLoad: boolean
  readonly flow: Parts.Flow | undefined
  /** In the form that `to` takes. Default: the compact one. */
  readonly encode: (payload: unknown, to?: ClientConnection) => Effect.Effect<Form, Unfit>
  readonly takesCompact: (to: ClientConnection) => boolean
  /** Notes the shape that came with a refusal. Returns whether the request is to be encoded again. */
  readonly learn: (to: ClientConnection, refused: Form, reply: Reply) => boolean
}

const cache = new WeakMap<Service.Any, Typed>()

/** Made once for each service. */
export const of = (service: Service.Any): Typed => {
  const known = cache.get(service)
  if (known !== undefined) return known
  if (!Schema.isSchema(service?.payloadSchema))
    throw new TypeError(
      `call takes a service, as in class Shout extends Service.make("Shout", { ... }) {}; by its name it is called with sendData`
    )
  const { always, repeat, waits } = Service.optionsOf(service)
  const { flow } = Parts.of(service)
  /** The connections to nodes with other schemas, and why no call can succeed there. */
  const others = new WeakMap<ClientConnection, Difference | undefined>()
  const encoders: Partial<Record<TypedMode, ReturnType<typeof encoder>>> = {}
  const modeFor = (to: ClientConnection) =>
    to.protocol === 1 ? "typed" : others.has(to) ? "tolerant" : "compact"
  const made: Typed = {
    repeat,
    flow,
    isLoad: !always && !waits && flow === undefined,
    takesCompact: (to) => modeFor(to) === "compact",
    encode: (payload, to) => {
      const obstacle = to && others.get(to)
      if (obstacle !== undefined) return Effect.fail(schemaMismatch(service._tag, obstacle))
      const mode = to === undefined ? "compact" : modeFor(to)
      return (encoders[mode] ??= encoder(service, mode))(payload)
    },
    learn: (to, { target }, { body, head }) => {
      // A node of an earlier release sends no shape, and does not know the tolerant form.
      const hasShape = head.refusal?._tag === "VersionMismatch" && body.length > 0
      if (!hasShape || target.mode !== "compact") return false
      if (!others.has(to)) others.set(to, Option.getOrUndefined(obstacleOf(service, body)))
      return true
    }
  }
  cache.set(service, made)
  return made
}

/** Another peer may send any shape. One that is too large or too deep is left to the check of each value. */
const shapeBytesMax = 128 * 1024

const obstacleOf = (service: Service.Any, shape: Uint8Array) =>
  (shape.length > shapeBytesMax ? Option.none() : Shape.decode(shape)).pipe(
    Option.flatMap((theirs) => Option.liftThrowable(compare)(Shape.of(service), theirs)),
    Option.flatMapNullishOr((all) => all.find(({ severity }) => severity === "all"))
  )

/** With equal fingerprints too an answer may not fit: they do not cover checks. */
const unreadable = ({ _tag }: Service.Any, part: string, error: Unreadable) => {
  const { path, read: caller } = error._tag === "ValueMismatch" ? error : mismatchOf(part, error)
  const node = error._tag === "ValueMismatch" ? error.written : "another value"
  return schemaMismatch(_tag, { path, caller, node }, true)
}

const encoder = (service: Service.Any, mode: TypedMode) => {
  const parts = Parts.of(service)
  const { failure, input, output, payload, success } = bodiesOf[mode](service)
  const fingerprint = mode === "tolerant" ? parts.flow : Fingerprint.of(service)
  const target: Target = { service: service._tag, mode, ...(fingerprint && { fingerprint }) }
  const invalid = ({ message: issue }: Unreadable) =>
    new InvalidPayload({ service: service._tag, issue })
  const fitting = <A>(effect: Effect.Effect<A, Unreadable>) =>
    isDone(effect) ? effect : Effect.mapError(effect, invalid)
  const reading = <A>(part: string, effect: Effect.Effect<A, Unreadable>) =>
    isDone(effect) ? effect : Effect.mapError(effect, (error) => unreadable(service, part, error))
  /** Refuses what would arrive in part only. */
  const careful = <A>(
    encode: (value: A) => Effect.Effect<Uint8Array, Unreadable>,
    of: Schema.Top
  ) => {
    const check = checkOf(of)
    return check === nothingLost
      ? (value: A) => fitting(encode(value))
      : (value: A) => fitting(Effect.flatMapEager(check(value), () => encode(value)))
  }
  const codecs: Codecs = {
    decode: ({ body, head }) =>
      head.outcome === "success"
        ? reading("result", success.decode(body))
        : Effect.flatMap(reading("error", failure.decode(body)), Effect.fail),
    input: input && { ...input, encode: careful(input.encode, Schema.Array(parts.input!)) },
    output: output && { decode: (batch) => reading("result", output.decode(batch)) }
  }
  const encode = careful(payload.encode, parts.payload)
  return (value: unknown): Effect.Effect<Form, Unfit> => {
    const body = encode(value)
    return isDone(body)
      ? Exit.succeed({ target, body: body.value, codecs })
      : Effect.map(body, (body) => ({ target, body, codecs }))
  }
}
