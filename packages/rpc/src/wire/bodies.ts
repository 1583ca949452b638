/**
 * Builds and caches the codecs for a service's request and reply bodies, for each `BodyEncoding`. Client and
 * server both use them.
 */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as Parts from "../codec/values/Parts.ts"
import type * as Service from "../service/Service.ts"
import { type Codec, compact, orderedBinary, schemaBinary } from "../codec/binary/CompactCodec.ts"
import { type Decoder, type Encoder, unbatched } from "./Duplex.ts"
import { batchItemsMax } from "./pure/Window.ts"
import type { ValueMismatch } from "../codec/values/ValueMismatch.ts"
import { tolerant } from "../codec/json/TolerantCodec.ts"

export type DecodeError = Schema.SchemaError | ValueMismatch
type ItemCodec = Encoder<Schema.SchemaError> & Decoder<DecodeError>

/**
 * The codecs of one service. `input` and `output` are for the items of its streams, which travel in batches.
 * Each is undefined if the service has no stream in that direction.
 */
export interface BodyCodecs {
  readonly payload: Codec<DecodeError>
  readonly success: Codec<DecodeError>
  readonly failure: Codec<DecodeError>
  readonly input: ItemCodec | undefined
  readonly output: ItemCodec | undefined
}

/**
 * How a caller that has the service's schemas encodes a body. Each is a `mode` of the request's head.
 *
 * - `typed`: Effect's `SchemaBinary`.
 * - `compact`: faster, for equal schemas on caller and node. Uses `SchemaBinary` for unsupported schemas.
 * - `tolerant`: self-describing, for schemas that differ.
 */
export type BodyEncoding = "typed" | "compact" | "tolerant"

/** `label` names the value in error messages. */
type CodecOf = (schema: Schema.Top, label: string) => Codec<DecodeError>

const memoizeCodecs = (
  codecOf: CodecOf,
  itemCodecOf: (item: Schema.Top, label: string) => ItemCodec
) =>
  memoize((service: Service.Any): BodyCodecs => {
    const { error, input, output, payload, success } = Parts.of(service)
    return {
      payload: codecOf(payload, "payload"),
      success: codecOf(success, "result"),
      failure: codecOf(error, "error"),
      input: input && itemCodecOf(input, "input"),
      output: output && itemCodecOf(output, "result")
    }
  })

const withBatchedItems = (codecOf: CodecOf) =>
  memoizeCodecs(
    codecOf,
    (item, label) =>
      ({ ...codecOf(Schema.Array(item), label), itemsMax: batchItemsMax }) as ItemCodec
  )

export const codecsByMode: Record<BodyEncoding, (service: Service.Any) => BodyCodecs> = {
  typed: withBatchedItems(schemaBinary),
  compact: withBatchedItems((schema) => compact(schema) ?? orderedBinary(schema)),
  // One item per batch, so that the reader gets every item before the first one that its schema rejects.
  tolerant: memoizeCodecs(tolerant, (item, label) => unbatched(tolerant(item, label)))
}
