/** Generates binary request bodies, also those that a sender's checks would stop. */
import { codecsByMode, type BodyEncoding } from "@distri/rpc/wire/bodies"
import { Writer } from "@distri/rpc/codec/binary/compactBytes"
import type * as Service from "@distri/rpc/service/Service"
import { Effect, Result, Schema } from "effect"
import { mutate, sizeUpTo, utf8 } from "../../../harness/badInput.ts"
import type { Random } from "../../../simulation/src/random/Random.ts"

/** The payload that `text` stands for, or else what it parses to. */
export const valueOf = ({ payloadSchema }: Service.Any, text: string): unknown => {
  const parsed = Result.getOrElse(
    Result.try((): unknown => JSON.parse(text)),
    () => text
  )
  const codec = Schema.toCodecJson(payloadSchema) as unknown as Schema.Codec<unknown, unknown>
  return Result.getOrElse(
    Result.try(() => Schema.decodeSync(codec)(parsed)),
    () => parsed
  )
}

const varint = (number: number): Array<number> =>
  number < 128 ? [number] : [(number % 128) + 128, ...varint(Math.floor(number / 128))]

const sized = (...parts: ReadonlyArray<ArrayLike<number>>) => {
  const bytes = Buffer.concat(parts.map((part) => Buffer.from(part as Uint8Array)))
  return Buffer.concat([Buffer.from(varint(bytes.length)), bytes])
}

/** The bytes of `SchemaBinary` that select a member of a union. */
const [bigintKind, arrayKind] = [7, 11]

/** A message of `SchemaBinary` with a part that is costly to decode. */
const costlyBinary = (random: Random, text: string, bytesMax: number) => {
  const length = sizeUpTo(random, bytesMax)
  const longNumber = Buffer.alloc(length, 255).fill(1, length - 1)
  const nestedCounts = () => {
    const count = varint(random.pick([1, 1_000_000]))
    let inner = Buffer.of(arrayKind, 0)
    for (let depth = sizeUpTo(random, 2000); depth > 0; depth--)
      inner = Buffer.concat([Buffer.of(arrayKind, ...count), sized(inner)])
    return [inner]
  }
  const rows = length >> 1
  const parts = random.pick<() => ReadonlyArray<ArrayLike<number>>>([
    () => [utf8(text)],
    () => [longNumber],
    () => [[bigintKind], longNumber],
    () => [[1], sized(longNumber)],
    () => [varint(length), Buffer.alloc(length)],
    () => [varint(rows), Buffer.alloc(2 * rows, Buffer.of(1, 0))],
    () => [
      [arrayKind],
      varint(length >> 2),
      Buffer.alloc((length >> 2) * 3, Buffer.of(2, arrayKind, 0))
    ],
    nestedCounts
  ])()
  return sized([0x20], ...parts)
}

/** In the compact encoding: many empty items, or one long text. */
const costlyCompact = (random: Random, text: string, bytesMax: number) => {
  const writer = new Writer()
  if (random.chance(0.7)) writer.binary(new Uint8Array(sizeUpTo(random, bytesMax)))
  else writer.text(text.replaceAll('"', ""))
  return new Uint8Array(writer.finish())
}

/** `text` is JSON that the body may be made from, and `sample` a valid payload. */
export const binaryBody = (
  random: Random,
  { sample, service }: { readonly service: Service.Any; readonly sample: string },
  mode: BodyEncoding,
  text: string,
  bytesMax: number
): Uint8Array => {
  if (random.chance(0.4))
    return (mode === "compact" && random.chance(0.5) ? costlyCompact : costlyBinary)(
      random,
      text,
      bytesMax
    )
  const { encode } = codecsByMode[mode](service).payload
  const encoded = (json: string) => encode(valueOf(service, json))
  const body = new Uint8Array(
    Effect.runSync(
      encoded(text.length > 2 ** 20 ? sample : text).pipe(Effect.catch(() => encoded(sample)))
    )
  )
  return random.chance(0.5) ? mutate(random, body, bytesMax / 2) : body
}
