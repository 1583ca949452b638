/**
 * The codecs of a thread's replies. The node decodes a result or error, and encodes it again for the caller. If a schema's
 * `encode` does not reverse its `decode`, that would change the value, so these codecs fail instead (TH14).
 */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import type * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as Bytes from "effect/Bytes"
import { type BodyCodecs, codecsByMode } from "../wire/bodies.ts"
import * as Parts from "../codec/values/Parts.ts"
import { mapChildren } from "../base/effectInternals.ts"
import type * as Service from "../service/Service.ts"

interface Codec {
  readonly encode: (value: any) => Effect.Effect<Uint8Array, unknown>
  readonly decode: (bytes: Uint8Array) => Effect.Effect<unknown, unknown>
}

export const checkedCodecsOf = (service: Service.Any): Omit<BodyCodecs, "input" | "payload"> => {
  const { failure, output, success } = codecsByMode.compact(service)
  const parts = Parts.of(service)

  const checked = <C extends Codec>(part: string, { ast }: Schema.Top, codec: C): C => {
    if (!mayTransform(ast)) return codec
    const requireUnchanged = Effect.fnUntraced(function* (bytes: Uint8Array) {
      const value = yield* codec.decode(bytes)
      const again = yield* codec.encode(value)
      if (Bytes.Equivalence(bytes, again)) return
      // The first decoding may normalize a result, as the caller's would. `Equal` does not see private fields.
      const ofCaller = yield* codec.decode(again)
      if (Equal.equals(value, ofCaller) && Bytes.Equivalence(again, yield* codec.encode(ofCaller)))
        return
      throw new TypeError(
        `the ${part} schema of ${service._tag} changes a value that passes through it twice, as it does for a thread; make its encode reverse its decode, or convert the value in the handler`
      )
    })
    return { ...codec, encode: (value) => Effect.tap(codec.encode(value), requireUnchanged) }
  }

  return {
    success: checked("success", parts.success, success),
    failure: checked("error", parts.error, failure),
    output: output && checked("success", parts.output!, output)
  }
}

const mayTransform = (ast: SchemaAST.AST): boolean => {
  if (ast.encoding !== undefined || ast._tag === "Suspend") return true
  let isFound = false
  mapChildren(ast, (child) => {
    isFound ||= mayTransform(child)
    return child
  })
  return isFound
}
