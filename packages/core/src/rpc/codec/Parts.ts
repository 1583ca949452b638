/**
 * Splits the schemas of a service into the parts that travel. A stream is no value: its items travel one
 * batch after the other, apart from the payload and the result.
 */
import { memoize } from "effect/Function"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type * as SchemaAST from "effect/SchemaAST"

/** @category models */
export interface Parts {
  /** Without the stream that the service takes. */
  readonly payload: Schema.Top
  /** `Void` if the service gives a stream. */
  readonly success: Schema.Top
  readonly error: Schema.Top
  /** An item of the stream that the service takes. */
  readonly input?: Schema.Top
  /** The field of the payload that holds this stream. Absent: the stream is the payload. */
  readonly field?: string
  /** An item of the stream that the service gives. */
  readonly output?: Schema.Top
  /** `undefined`: the service takes one value, and gives one. */
  readonly flow: Flow | undefined
}

/** In which directions a call streams. These texts are part of the protocol. @category models */
export type Flow = "a stream in" | "a stream out" | "a stream in and out"

/** @category constructors */
export const flowOf = (takes: boolean, gives: boolean): Flow | undefined => {
  if (takes) return gives ? "a stream in and out" : "a stream in"
  return gives ? "a stream out" : undefined
}

/** For messages. @category getters */
export const describeFlow = (flow: string | undefined): string => flow ?? "no stream"

/** @category getters */
export const of = memoize((service: Rpc.AnyWithProps): Parts => {
  const parts = { ...taken(service.payloadSchema), ...given(service) }
  return { ...parts, flow: flowOf("input" in parts, "output" in parts) }
})

const taken = (payload: Schema.Top): Pick<Parts, "field" | "input" | "payload"> => {
  if (RpcSchema.isStreamSchema(payload)) return { payload: Schema.Void, input: payload.success }
  const { fields = {} } = payload as { readonly fields?: Record<string, Schema.Top> }
  // A class, or a check of the whole struct, would need the stream inside the value.
  if (payload.ast._tag !== "Objects" || payload.ast.checks !== undefined) return { payload }
  for (const [field, schema] of Object.entries(fields))
    if (RpcSchema.isStreamSchema(schema))
      return { payload: Schema.Struct(Struct.omit(fields, [field])), input: schema.success, field }
  return { payload }
}

const given = ({ errorSchema: error, successSchema: success }: Rpc.AnyWithProps) => {
  if (!RpcSchema.isStreamSchema(success)) return { success, error }
  const either = error.ast._tag === "Never" ? success.error : Schema.Union([success.error, error])
  return { success: Schema.Void, error: either, output: success.success }
}

/** Whether this part of a schema leaves its values open, as `Schema.Unknown` does. They travel as JSON. */
export const isOpen = ({ _tag }: { readonly _tag: unknown }): boolean =>
  _tag === "Unknown" || _tag === "Any" || _tag === "ObjectKeyword"

type Change = (part: SchemaAST.AST) => SchemaAST.AST

/** The same schema of changed parts. `recur` is internal to Effect. */
export const mapParts = (ast: SchemaAST.AST, change: Change): SchemaAST.AST =>
  (ast as { readonly recur?: (change: Change) => SchemaAST.AST }).recur?.(change) ?? ast
