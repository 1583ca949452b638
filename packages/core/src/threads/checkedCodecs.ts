/**
 * The codecs of a thread. A value is encoded and decoded once more on its way to or from a thread. If a schema's
 * `encode` does not reverse its `decode`, that would change the value, so these codecs fail instead (TH14).
 */
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { type BodyCodecs, codecsByMode } from "../rpc/codec/bodies.ts"
import * as Parts from "../rpc/codec/Parts.ts"
import type * as Service from "../rpc/Service.ts"

interface Codec {
  readonly encode: (value: any) => Effect.Effect<Uint8Array, unknown>
  readonly decode: (bytes: Uint8Array) => Effect.Effect<unknown, unknown>
}

export const checkedCodecsOf = (service: Service.Any): Omit<BodyCodecs, "input"> => {
  const { failure, output, payload, success } = codecsByMode.compact(service)
  const parts = Parts.of(service)

  const checked = <C extends Codec>(part: string, { ast }: Schema.Top, codec: C): C => {
    if (!mayTransform(ast)) return codec
    const roundTrip = (bytes: Uint8Array) => Effect.flatMap(codec.decode(bytes), codec.encode)
    const requireSame = (bytes: Uint8Array, again: Uint8Array) =>
      areEqual(bytes, again)
        ? Effect.void
        : Effect.die(
            new TypeError(
              `the ${part} schema of ${service._tag} changes a value that passes through it twice, as it does for a thread; make its encode reverse its decode, or convert the value in the handler`
            )
          )
    const requireStable = (bytes: Uint8Array) =>
      Effect.flatMap(roundTrip(bytes), (again) => requireSame(bytes, again))
    return {
      ...codec,
      decode: (bytes) =>
        Effect.tap(codec.decode(bytes), (value) =>
          Effect.flatMap(codec.encode(value), (again) => requireSame(bytes, again))
        ),
      // The first decoding may normalize a result, as the caller's would.
      encode: (value) =>
        Effect.tap(codec.encode(value), (bytes) =>
          Effect.flatMap(roundTrip(bytes), (again) =>
            areEqual(bytes, again) ? Effect.void : requireStable(again)
          )
        )
    }
  }

  return {
    payload: checked("payload", parts.payload, payload),
    success: checked("success", parts.success, success),
    failure: checked("error", parts.error, failure),
    output: output && checked("success", parts.output!, output)
  }
}

const mayTransform = (ast: SchemaAST.AST): boolean => {
  if (ast.encoding !== undefined || ast._tag === "Suspend") return true
  let isFound = false
  Parts.mapChildren(ast, (child) => {
    isFound ||= mayTransform(child)
    return child
  })
  return isFound
}

const areEqual = (one: Uint8Array, other: Uint8Array) => {
  if (one.length !== other.length) return false
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false
  return true
}
