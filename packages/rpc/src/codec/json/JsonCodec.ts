/**
 * Turns plain bytes and parameters into a service's payload, and its result back into bytes.
 *
 * This is what lets `sendDataWithParams(data, "AddDocument", ["catalog"])` reach a typed service
 * without its types. The default codec (`fromSchemas`) ignores the parameters.
 */
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import { hold } from "../values/DecodeBudget.ts"
import { withIsoDates } from "./isoDates.ts"
import { largeNumbers, roundingIssue, type Steps, syntaxIssue } from "./jsonDiagnostics.ts"
import { plainJson } from "./plainJson.ts"
import { unshared } from "../values/unshared.ts"
import * as ValueLimits from "../values/ValueLimits.ts"
import { withVectorLists } from "./vectorLists.ts"

/** Converts between raw bytes and the payload and result of one service. */
export interface BytesCodec<Payload, Success> {
  /** Fails with a message that explains what is wrong with `data` or `params`. */
  readonly decode: (
    data: Uint8Array,
    params: ReadonlyArray<string>
  ) => Effect.Effect<Payload, string>
  readonly encode: (success: Success) => Effect.Effect<Uint8Array, string>
}

/** @category models */
// eslint-disable-next-line typescript/no-explicit-any -- erased on purpose: the server holds services of every type
export type AnyBytesCodec = BytesCodec<any, any>

/** The default codec: raw bytes for a `Uint8Array` schema, no bytes for `Void`, and JSON otherwise. */
export const fromSchemas = (payload: Schema.Top, success: Schema.Top): AnyBytesCodec => ({
  decode: makeDecoder(payload),
  encode: makeEncoder(success)
})

export const isBytes = (schema: Schema.Top) => schema.ast === Schema.Uint8Array.ast
export const isVoid = (schema: Schema.Top) => schema.ast === Schema.Void.ast

/** JSON must not have rounded integers, except in fields that the schema drops. */
export const makeDecoder = (schema: Schema.Top): AnyBytesCodec["decode"] => {
  if (isBytes(schema)) return (data) => Effect.succeed(data)
  if (isVoid(schema)) return () => Effect.void
  const decode = jsonDecoder(schema, (message) => message)
  return (data) => Effect.suspend(() => decode({ data }))
}

export const makeEncoder = (schema: Schema.Top): AnyBytesCodec["encode"] => {
  if (isBytes(schema)) return (bytes) => Effect.succeed(bytes)
  if (isVoid(schema)) return () => Effect.succeed(new Uint8Array())
  const encode = plainJson(schema)
  const toBytes = (success: unknown) =>
    Effect.mapBoth(encode(success), {
      onSuccess: (text) => new TextEncoder().encode(text),
      onFailure: (error) => error.message
    })
  return ValueLimits.checkingInput(schema.ast, toBytes, identity)
}

// Without `fatal`, invalid UTF-8 would be replaced silently.
const utf8 = new TextDecoder("utf-8", { fatal: true })

export const decodeUtf8 = (data: Uint8Array): Effect.Effect<string, string> => {
  try {
    return Effect.succeed(utf8.decode(data))
  } catch {
    return Effect.fail("the data is not text in UTF-8")
  }
}

/** Runs a scan of `jsonDiagnostics.ts` to its end, and yields to other fibers between its steps. */
const runSteps = <A>(steps: Steps<A>): Effect.Effect<A> => {
  const step = steps.next()
  return step.done === true
    ? Effect.succeed(step.value)
    : Effect.flatMap(Effect.yieldNow, () => runSteps(steps))
}

/** Up to this length, parsing is cheap whatever the text holds. It comes first, for its more precise errors. */
const parseFirstLengthMax = 64 * 1024

/** A shorter text cannot be too deep, and its value is small enough to need no lease. */
export const measuredLengthMin = 256

const parse = (text: string): Effect.Effect<unknown, string> => {
  try {
    return Effect.succeed(JSON.parse(text))
  } catch {
    return Effect.flip(Effect.suspend(() => runSteps(syntaxIssue(text))))
  }
}

const parseAllowingRounding = (
  text: string,
  profile = ValueLimits.plainJson
): Effect.Effect<unknown, string> => {
  if (text.length < measuredLengthMin) return parse(text)
  const check = hold(text.length, () => ValueLimits.measureJson(text, profile))
  return text.length <= parseFirstLengthMax
    ? Effect.tap(parse(text), check)
    : Effect.andThen(check, () => parse(text))
}

const findRoundingIssue = (text: string, json: unknown) =>
  runSteps(roundingIssue(text, largeNumbers(json)))

/** Succeeds with `json`, unless it holds an integer that was rounded when `text` was parsed. */
const rejectIfRounded = (text: string, json: unknown): Effect.Effect<unknown, string> =>
  Effect.flatMap(findRoundingIssue(text, json), (issue) =>
    issue === undefined ? Effect.succeed(json) : Effect.fail(issue)
  )

/** Parses JSON. Fails on a syntax error, past a limit, or on an integer that a JavaScript number would round. */
export const jsonOf = (text: string): Effect.Effect<unknown, string> =>
  Effect.flatMap(parseAllowingRounding(text), (json) => rejectIfRounded(text, json))

export interface JsonInput {
  readonly data: Uint8Array
  /** Fields that replace those of the object in `data`, such as the parameters of a URL. */
  readonly fields?: object | undefined
  /** Whether to report every mismatch with the schema. Default: the first. */
  readonly errors?: "all" | "first"
}

/** A further check, after `codec` has decoded `given`. */
export type RefusalOf<E> = (codec: Schema.Top, given: unknown, decoded: unknown) => E | undefined

/** `toError` gets a `mismatch` if the data is JSON, and does not fit the schema. */
export const jsonDecoder = <E>(
  schema: Schema.Top,
  toError: (message: string, mismatch?: Schema.SchemaError) => E,
  refusalOf?: RefusalOf<E>
): ((input: JsonInput) => Effect.Effect<unknown, E>) => {
  const codec = withVectorLists(
    withIsoDates(Schema.toCodecJson(unshared(schema)))
  ) as unknown as Schema.Codec<unknown, unknown>
  const decode = Schema.decodeEffect(codec)
  const encode = Schema.encodeEffect(codec)
  const decodeData = Effect.fnUntracedEager(function* ({ data, errors, fields }: JsonInput) {
    const profile = ValueLimits.profileOf(schema.ast)
    const text = yield* Effect.mapErrorEager(decodeUtf8(data), toError)
    const parsed = yield* Effect.mapErrorEager(parseAllowingRounding(text, profile), toError)
    const json = fields && Predicate.isObject(parsed) ? { ...parsed, ...fields } : parsed
    const excess = profile.hasBigNumbers ? ValueLimits.excessOfEncoded(json) : undefined
    if (excess !== undefined) return yield* Effect.fail(toError(excess))
    const rounding = yield* findRoundingIssue(text, parsed)
    const payload = yield* Effect.mapErrorEager(decode(json, errors && { errors }), (error) =>
      toError(rounding === undefined ? error.message : `${error.message}\n${rounding}`, error)
    )
    const refusal = refusalOf?.(codec, json, payload)
    if (refusal !== undefined) return yield* Effect.fail(refusal)
    if (rounding === undefined) return payload
    // Encoding the payload again leaves out the dropped fields, so only the remaining ones are checked.
    return yield* Effect.mapError(encode(payload), () => rounding).pipe(
      Effect.flatMap((kept) => rejectIfRounded(text, kept)),
      Effect.mapBoth({ onFailure: toError, onSuccess: () => payload })
    )
  })
  return ValueLimits.checkingOutput(schema.ast, decodeData, toError)
}
