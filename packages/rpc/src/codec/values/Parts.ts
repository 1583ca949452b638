/**
 * Splits the schemas of a service into the parts that are encoded separately. The items of a stream are sent
 * in batches, separately from the payload and the result.  The file also has helpers for schema ASTs.
 */
import { memoize } from "effect/Function"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import * as SchemaAST from "effect/SchemaAST"
import type * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"

export interface Parts {
  /** The payload without its input stream. */
  readonly payload: Schema.Top
  /** `Void` if the service returns a stream. */
  readonly success: Schema.Top
  /** Includes the errors of the output stream. */
  readonly error: Schema.Top
  /** An item of the input stream. */
  readonly input?: Schema.Top
  /** The payload field that holds the input stream. Absent if the stream is the whole payload, or a file. */
  readonly inputField?: string
  /** Set if the input stream is the bytes of a file. `payload` then has its name and type. */
  readonly file?: FileField
  /** An item of the output stream. */
  readonly output?: Schema.Top
  /** `undefined` for a service without streams. */
  readonly streamKind: StreamKind | undefined
}

/** The place of a `Service.file` in a payload. */
export interface FileField {
  /** Undefined if the file is the whole payload. */
  readonly field: string | undefined
  readonly bytesMax: number
}

/** Marks the schema of a file, with its `bytesMax`. */
export const fileAnnotation = "distri/file"
export const fileHead = { name: Schema.String, type: Schema.String }

const fileFieldOf = ({ ast }: Schema.Top, field?: string): FileField | undefined => {
  const bytesMax = ast.annotations?.[fileAnnotation]
  const isPlain = ast.checks === undefined && !SchemaAST.isOptional(ast)
  return typeof bytesMax === "number" && isPlain ? { field, bytesMax } : undefined
}

/** The directions in which a call streams. These strings are part of the protocol. */
export type StreamKind = "a stream in" | "a stream out" | "a stream in and out"

export const streamKindOf = (hasInput: boolean, hasOutput: boolean): StreamKind | undefined => {
  if (hasInput) return hasOutput ? "a stream in and out" : "a stream in"
  return hasOutput ? "a stream out" : undefined
}

/**
 * The stream kind as error messages show it. It is also sent on the wire, in a service's schema description
 * (`Shape`).
 */
export const describeStreamKind = (streamKind: string | undefined): string =>
  streamKind ?? "no stream"

/** The parts of a service's schemas, computed once per service. */
export const of = memoize((service: Rpc.AnyWithProps): Parts => {
  const parts = { ...requestParts(service.payloadSchema), ...replyParts(service) }
  return { ...parts, streamKind: streamKindOf("input" in parts, "output" in parts) }
})

/** In Effect's stream schema, `success` is the schema of one item. */
const requestParts = (
  payload: Schema.Top
): Pick<Parts, "file" | "inputField" | "input" | "payload"> => {
  if (RpcSchema.isStreamSchema(payload)) return { payload: Schema.Void, input: payload.success }
  const { fields = {} } = payload as { readonly fields?: Record<string, Schema.Top> }
  // The stream cannot be split off a class or a struct with checks: validating those needs every field.
  const isPlainStruct = payload.ast._tag === "Objects" && payload.ast.checks === undefined
  if (!isPlainStruct) return { payload }
  const whole = fileFieldOf(payload)
  if (whole) return { payload: Schema.Struct(fileHead), input: Schema.Uint8Array, file: whole }
  for (const [inputField, schema] of Object.entries(fields)) {
    const file = fileFieldOf(schema, inputField)
    if (file)
      return {
        payload: Schema.Struct({ ...fields, [inputField]: Schema.Struct(fileHead) }),
        input: Object(schema).fields.bytes.success,
        file
      }
    if (RpcSchema.isStreamSchema(schema))
      return {
        payload: Schema.Struct(Struct.omit(fields, [inputField])),
        input: schema.success,
        inputField
      }
  }
  return { payload }
}

/** The middleware of a service that declares an error. */
export const fallibleMiddleware = ({ middlewares }: Rpc.AnyWithProps) =>
  Array.from(middlewares ?? []).filter(({ error }) => error.ast._tag !== "Never")

/** The errors of a service's handler and of its middleware, without those of its stream. */
export const errorWithMiddleware = (service: Rpc.AnyWithProps): Schema.Top => {
  const others = fallibleMiddleware(service).map(({ error }) => error)
  return others.length === 0 ? service.errorSchema : Schema.Union([service.errorSchema, ...others])
}

const replyParts = (service: Rpc.AnyWithProps) => {
  const { successSchema: success } = service
  const error = errorWithMiddleware(service)
  if (!RpcSchema.isStreamSchema(success)) return { success, error }
  const combinedError =
    error.ast._tag === "Never" ? success.error : Schema.Union([success.error, error])
  return { success: Schema.Void, error: combinedError, output: success.success }
}

/** Whether an AST node accepts values of any type, like `Schema.Unknown`. Such values are sent as JSON. */
export const isUntyped = ({ _tag }: { readonly _tag: unknown }): boolean =>
  _tag === "Unknown" || _tag === "Any" || _tag === "ObjectKeyword"

/** How the annotations of a declaration, such as `URL` or `Option`, say to serialize it. */
export const declaredLinkOf = (ast: SchemaAST.Declaration): SchemaAST.Link | undefined => {
  type Serialize = (parameters: ReadonlyArray<Schema.Top>) => SchemaAST.Link | undefined
  const { toCodec, toCodecJson } = (ast.annotations ?? {}) as Record<string, Serialize>
  const parameters = ast.typeParameters.map((parameter) => Schema.make<Schema.Top>(parameter))
  return toCodecJson?.(parameters) ?? toCodec?.(parameters)
}

export const filtersOf = (check: SchemaAST.Check<unknown>): Array<SchemaAST.Filter<unknown>> =>
  check._tag === "Filter" ? [check] : check.checks.flatMap(filtersOf)

/** The members of a union, list or struct, or the parameters of a declaration. */
export const directPartsOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => {
  if (ast._tag === "Union") return ast.types
  if (ast._tag === "Declaration") return ast.typeParameters
  if (ast._tag === "Arrays") return [...ast.elements, ...ast.rest]
  return ast._tag === "Objects"
    ? [...ast.propertySignatures, ...ast.indexSignatures].map(({ type }) => type)
    : []
}

/** Whether the effect is already a success, as a synchronous codec returns it, and so needs no fiber. */
export const isSuccessExit = <A, E>(effect: Effect.Effect<A, E>): effect is Exit.Success<A> =>
  Exit.isExit(effect) && Exit.isSuccess(effect)
