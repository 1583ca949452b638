/**
 * Encodes the typed bodies of requests and replies.
 *
 * Effect's `SchemaBinary` supports every schema. The compact encoding is smaller and several times faster,
 * and supports schemas made of the types listed at `compact`. Whether a schema has a compact encoding, and
 * its layout, depend only on what `Fingerprint.ts` hashes: a caller and a node with the same fingerprint
 * always agree on the bytes.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as SchemaIssue from "effect/SchemaIssue"
import { measurerOf } from "./binaryScan.ts"
import { Reader, Writer } from "./compactBytes.ts"
import * as CompactLayout from "./compactLayout.ts"
import {
  hold,
  largeLengthMin,
  type Lease,
  smallBytesMax,
  withLease
} from "../values/DecodeBudget.ts"
import { hasRecord, withKeyOrder } from "../values/keyOrder.ts"
import type { Layout } from "./layouts.ts"
import { interpreted, type StructLayoutFactory, structLayout } from "./structLayout.ts"
import { unshared } from "../values/unshared.ts"
import * as ValueLimits from "../values/ValueLimits.ts"
import { toBinaryCodec } from "../../base/effectInternals.ts"

/**
 * Encodes and decodes the values of one schema. If the schema's transformations are synchronous, both
 * effects are usually an `Exit` already, which a caller can take without a fiber. `E` is the error of
 * `decode`.
 */
export interface Codec<E = Schema.SchemaError> {
  /** The result may be a view of a larger buffer. Copy it to keep it for long. */
  readonly encode: (value: unknown) => Effect.Effect<Uint8Array, Schema.SchemaError>
  /**
   * Safe for untrusted bytes: returns a valid value within `ValueLimits.ts` and `DecodeBudget.ts`, or fails.
   * Only `ZeroCopyBytes` in the value may share memory with `bytes`.
   */
  readonly decode: (bytes: Uint8Array) => Effect.Effect<unknown, E>
}

/** Bytes that may decode to a view of the message. Keeping them keeps the whole message in memory. */
export const ZeroCopyBytes = Schema.Uint8Array.annotate({ zeroCopy: true })

type UntypedCodec<Encoded> = Schema.Codec<unknown, Encoded>

/** The default mode of Effect's `SchemaBinary`. It sorts the keys of records. */
export const schemaBinary = (schema: Schema.Top): Codec =>
  withValueChecks(schema, measuredBinary(unshared(schema)))

/** Like `schemaBinary`, but records keep the order of their keys. Each reads the bytes of the other. @internal */
export const orderedBinary = (schema: Schema.Top): Codec => {
  if (!hasRecord(schema.ast)) return schemaBinary(schema)
  const toEncoded = Schema.encodeUnknownEffect(schema as unknown as UntypedCodec<unknown>)
  const fromEncoded = Schema.decodeUnknownEffect(unshared(schema))
  const { decode, encode } = measuredBinary(withKeyOrder(schema), ValueLimits.profileOf(schema.ast))
  return withValueChecks(schema, {
    encode: (value) => Effect.flatMapEager(toEncoded(value), encode),
    decode: (bytes) => Effect.flatMapEager(decode(bytes), (encoded) => fromEncoded(encoded))
  })
}

const measuredBinary = (schema: Schema.Top, profile?: ValueLimits.Profile): Codec => {
  const codec = toBinaryCodec(schema) as UntypedCodec<Uint8Array>
  const decode = Schema.decodeEffect(codec)
  const measure = measurerOf(schema.ast, profile)
  return {
    encode: Schema.encodeEffect(codec),
    decode: (bytes) => {
      const measured = measure(bytes, smallBytesMax)
      if (typeof measured === "number" && measured <= smallBytesMax) return decode(bytes)
      const held = hold(bytes.length, (sizeMax) => measure(bytes, sizeMax))
      return Effect.flatMap(Effect.mapError(held, excessError), () => decode(bytes))
    }
  }
}

export const excessError = (message: ValueLimits.Excess): Schema.SchemaError =>
  new Schema.SchemaError(new SchemaIssue.InvalidValue({ message }))

/** Adds the checks of `ValueLimits.ts` that `schema` can fail. */
export const withValueChecks = <E>(
  { ast }: Schema.Top,
  { decode, encode }: Codec<E>
): Codec<E | Schema.SchemaError> => ({
  encode: ValueLimits.checkingInput(ast, encode, excessError),
  decode: ValueLimits.checkingOutput<Uint8Array, E | Schema.SchemaError>(ast, decode, excessError)
})

/**
 * The compact codec, or `undefined` if the schema has an unsupported part.
 *
 * Supports numbers, strings, booleans, `Uint8Array`, `Void`, literals, structs, records with string keys,
 * arrays, tuples, and unions that are discriminated by type or by one literal property. Also supports classes
 * and other transformations whose encoded side consists of these.
 */
export const compact = (schema: Schema.Top): Codec | undefined => compactWith(schema, structLayout)

/**
 * Like `compact`, but lets tests choose between generated and interpreted code for structs.
 *
 * @internal
 */
export const compactWith = (
  schema: Schema.Top,
  makeStruct: StructLayoutFactory
): Codec | undefined => {
  const encodedAst = Schema.toEncoded(schema).ast
  // This layout generates no code, so it is a cheap test of whether the schema is supported.
  const interpretedLayout = CompactLayout.make(encodedAst, {
    structLayout: interpreted,
    checks: "ignored"
  })
  if (interpretedLayout === undefined) return undefined
  // The codec is built on first use, because generating code for hundreds of schemas would slow a node's
  // startup.
  let codec: Codec | undefined
  const build = () => {
    // Undefined if the schema transforms values.
    const checkingLayout = CompactLayout.make(schema.ast, {
      structLayout: makeStruct,
      checks: "included"
    })
    if (checkingLayout !== undefined) return onePassCodec(schema, interpretedLayout, checkingLayout)
    return twoPassCodec(
      schema,
      CompactLayout.make(encodedAst, { structLayout: makeStruct, checks: "ignored" })!
    )
  }
  return {
    encode: (value) => (codec ??= withValueChecks(schema, build())).encode(value),
    decode: (bytes) => (codec ??= withValueChecks(schema, build())).decode(bytes)
  }
}

/**
 * Validates a value while writing or reading it: `checkingLayout` also runs the schema's checks. On failure,
 * falls back to `twoPassCodec`, which has precise errors.
 */
const onePassCodec = (
  schema: Schema.Top,
  fallbackLayout: Layout,
  checkingLayout: Layout
): Codec => {
  const fallback = twoPassCodec(schema, fallbackLayout)
  return {
    encode: (value) => write(checkingLayout, value) ?? fallback.encode(value),
    decode: decoderOf(schema, checkingLayout, (result, bytes) => result ?? fallback.decode(bytes))
  }
}

/** Runs the schema's own codec, and writes or reads its encoded side. */
const twoPassCodec = (schema: Schema.Top, layout: Layout): Codec => {
  const toEncoded = Schema.encodeUnknownEffect(schema as unknown as UntypedCodec<unknown>)
  const fromEncoded = Schema.decodeUnknownEffect(unshared(schema))
  const { hasBigNumbers } = ValueLimits.profileOf(schema.ast)
  const writeEncoded = (encoded: unknown) =>
    write(layout, encoded) ?? Exit.die(new Error("encoded value too large, or mutated meanwhile"))
  return {
    encode: (value) => Effect.flatMapEager(toEncoded(value), writeEncoded),
    decode: decoderOf(schema, layout, (encoded, bytes) => {
      if (encoded === undefined) return Exit.fail(malformedError(bytes))
      const excess = hasBigNumbers ? ValueLimits.excessOfEncoded(encoded.value) : undefined
      return excess === undefined ? fromEncoded(encoded.value) : Exit.fail(excessError(excess))
    })
  }
}

/** Reads within the budget, and passes the result of `read` to `next`. */
const decoderOf = (
  { ast }: Schema.Top,
  layout: Layout,
  next: (result: ReturnType<typeof read>, bytes: Uint8Array) => ReturnType<Codec["decode"]>
): Codec["decode"] => {
  const { itemBytes } = ValueLimits.profileOf(ast)
  return (bytes) => {
    const first = new Reader(bytes, itemBytes, smallBytesMax)
    const firstResult = read(layout, first)
    if (first.size <= smallBytesMax) return next(firstResult, bytes)
    const readWithin = (lease: Lease) => {
      // The first reader has stopped early, unless only its texts were long.
      const reader = firstResult ? first : new Reader(bytes, itemBytes, lease.availableBytes)
      const result = firstResult ?? read(layout, reader)
      const excess = lease.hold(Math.max(first.size, reader.size))
      return excess === undefined ? next(result, bytes) : Exit.fail(excessError(excess))
    }
    // If the first reader has finished, little is left to do.
    const isLarge = firstResult === undefined && bytes.length >= largeLengthMin
    return withLease((lease) => lease.inTurn(isLarge, () => readWithin(lease)))
  }
}

let idleWriter: Writer | undefined = new Writer()

/** Returns `undefined` if the value does not match the layout. */
const write = (layout: Layout, value: unknown): Exit.Success<Uint8Array> | undefined => {
  // Re-entrant: if a check of the schema calls `encode`, the inner call gets its own writer.
  const writer = idleWriter ?? new Writer()
  idleWriter = undefined
  try {
    layout.write(writer, value)
    return Exit.succeed(writer.finish()) as Exit.Success<Uint8Array>
  } catch {
    writer.reset()
    return undefined
  } finally {
    idleWriter = writer
  }
}

/** Returns `undefined` if the bytes do not match the layout. */
const read = (layout: Layout, reader: Reader): Exit.Success<unknown> | undefined => {
  try {
    const value = layout.read(reader)
    reader.end()
    return Exit.succeed(value) as Exit.Success<unknown>
  } catch {
    return undefined
  }
}

const malformedError = (bytes: Uint8Array): Schema.SchemaError =>
  new Schema.SchemaError(
    new SchemaIssue.InvalidValue(
      { expected: "the compact form of this schema" },
      `${bytes.length} malformed bytes`
    )
  )
