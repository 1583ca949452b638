/** Builds and caches the body codecs of a service, for each typed encoding. Client and server both use them. */
import type * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as Parts from "./Parts.ts"
import type * as Service from "../Service.ts"
import { type Codec, compact, general } from "./CompactCodec.ts"
import { type Decoder, type Encoder, singly } from "../Duplex.ts"
import { batchItemsMax } from "../pure/Window.ts"
import type { ValueMismatch } from "./ValueMismatch.ts"
import { tolerant } from "./TolerantCodec.ts"

export type Unreadable = Schema.SchemaError | ValueMismatch
type Items = Encoder<Schema.SchemaError> & Decoder<Unreadable>

/** One codec for each of the service's `Parts`. */
export interface Bodies {
  readonly payload: Codec<Unreadable>
  readonly success: Codec<Unreadable>
  readonly failure: Codec<Unreadable>
  readonly input: Items | undefined
  readonly output: Items | undefined
}

/** See `Target.mode`. */
export type TypedMode = "typed" | "compact" | "tolerant"

type CodecOf = (schema: Schema.Top, part: string) => Codec<Unreadable>

const bodies = (codec: CodecOf, items: (item: Schema.Top, part: string) => Items) =>
  memoize((service: Service.Any): Bodies => {
    const { error, input, output, payload, success } = Parts.of(service)
    return {
      payload: codec(payload, "payload"),
      success: codec(success, "result"),
      failure: codec(error, "error"),
      input: input && items(input, "input"),
      output: output && items(output, "result")
    }
  })

const batched = (codec: CodecOf) =>
  bodies(
    codec,
    (item, part) => ({ ...codec(Schema.Array(item), part), itemsMax: batchItemsMax }) as Items
  )

export const bodiesOf: Record<TypedMode, (service: Service.Any) => Bodies> = {
  typed: batched(general),
  compact: batched((schema) => compact(schema) ?? general(schema)),
  // One item per batch, so that the reader gets every item before the first mismatch.
  tolerant: bodies(tolerant, (item, part) => singly(tolerant(item, part)))
}

/** Whether the effect has succeeded already, so that it needs no fiber. */
export const isDone = <A, E>(effect: Effect.Effect<A, E>): effect is Exit.Success<A> =>
  Exit.isExit(effect) && Exit.isSuccess(effect)
