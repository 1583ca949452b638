import { assert, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import { long } from "../../../../harness/tags.ts"
import * as Framing from "../../../src/transport/pure/Framing.ts"

const limitBytes = 1000
const Bytes = Schema.Array(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 255 })))
const Cuts = Schema.NonEmptyArray(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 40 })))
const Frames = Schema.Array(Schema.Struct({ head: Schema.NonEmptyArray(Bytes.value), body: Bytes }))

it.prop("[TR1] frames round-trip however the stream is split", [Frames, Cuts], ([parts, cuts]) => {
  const sent = parts.map(({ head, body }) => ({
    head: Uint8Array.from(head),
    body: Uint8Array.from(body)
  }))
  const stream = joined(encode(sent))
  const { frames, hasPartialFrame } = decodeAll(cut(stream, cuts))
  assert.deepStrictEqual(
    frames,
    sent.map(({ head, body }) => joined([head, body]))
  )
  assert.isFalse(hasPartialFrame)
  assert.strictEqual(
    stream.length,
    sent.reduce((bytes, frame) => bytes + Framing.encodedBytes(frame), 0)
  )
})

it.prop(
  "[TR3] arbitrary bytes decode to frames within the limit, however they are split",
  [Bytes, Cuts],
  ([bytes, cuts]) => {
    const stream = Uint8Array.from(bytes)
    const cutUp = decodeAll(cut(stream, cuts), 3)
    assert.deepStrictEqual(cutUp, decodeAll([stream], 3))
    for (const frame of cutUp.frames) assert.isTrue(frame.length >= 1 && frame.length <= 3)
  }
)

it.prop(
  "[TR3] rejects an invalid length at its fourth byte, after delivering the frames before it",
  [Schema.Int.check(Schema.isBetween({ minimum: limitBytes + 1, maximum: 0xffff_ffff })), Cuts],
  ([length, cuts]) => {
    for (const refused of [length, 0]) {
      const prefix = new Uint8Array(4)
      new DataView(prefix.buffer).setUint32(0, refused)
      const stream = Uint8Array.from([0, 0, 0, 1, 7, ...prefix])
      const { frames, invalidLength } = decodeAll(cut(stream, cuts))
      assert.deepStrictEqual(frames, [Uint8Array.of(7)])
      assert.strictEqual(invalidLength, refused)
    }
  }
)

it("[TR3] accepts a frame at the limit, and rejects one that is a byte longer", () => {
  const longest = { head: new Uint8Array(limitBytes), body: new Uint8Array(0) }
  assert.strictEqual(decodeAll(encode([longest])).frames.length, 1)
  const longer = { head: new Uint8Array(limitBytes), body: new Uint8Array(1) }
  assert.strictEqual(decodeAll(encode([longer])).invalidLength, limitBytes + 1)
})

it("[TR3] holds at most eight times what has arrived of a frame", () => {
  const longest = 1024 * 1024
  const decoder = new Framing.Decoder(longest)
  decoder.push(Uint8Array.of(0, 16, 0, 0))
  for (let arrived = 1000; arrived < longest; arrived += 1000) {
    decoder.push(new Uint8Array(1000))
    assert.isAtMost(decoder.bufferedBytes, 8 * arrived)
  }
})

it("[TR13] packs small parts into one buffer, and does not copy large ones", () => {
  const small = { head: Uint8Array.of(1), body: Uint8Array.of(2) }
  const large = { head: Uint8Array.of(3), body: new Uint8Array(100_000) }
  assert.strictEqual(encode(Array.from({ length: 100 }, () => small)).length, 1)
  const pieces = encode([small, large, small, small])
  assert.deepStrictEqual(
    pieces.map((piece) => piece.length),
    [11, 100_000, 12]
  )
  assert.strictEqual(pieces[1], large.body)
})

long(it.prop)(
  "[TR1] writes a large frame to the receiver's buffer, however it is split",
  [Schema.NonEmptyArray(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 50_000 })))],
  ([cuts]) => {
    const sent = Uint8Array.from({ length: 200_000 }, (_, index) => (index * 31) & 255)
    const next = Uint8Array.of(9)
    const room = new Uint8Array(sent.length - 7)
    const decoder = new Framing.Decoder(sent.length, () => (first, bytes) => {
      assert.deepStrictEqual(first.slice(0, 7), sent.slice(0, 7))
      assert.strictEqual(bytes, room.length)
      return room
    })
    const stream = encode([sent, next].map((head) => ({ head, body: new Uint8Array(0) })))
    const pieces = stream.flatMap((piece) => cut(piece, cuts))
    const [first, second] = pieces.flatMap((piece) => decoder.push(piece).frames)
    assert.deepStrictEqual(second, next)
    // If the 7-byte head spans chunks, the frame is delivered whole.
    const isPlaced = first!.length === 7
    assert.strictEqual(Buffer.compare(isPlaced ? room : first!, sent.subarray(isPlaced ? 7 : 0)), 0)
    assert.strictEqual(Buffer.compare(first!.subarray(0, 7), sent.subarray(0, 7)), 0)
  }
)

it.prop(
  "[TR1] no frame changes when a released chunk is overwritten",
  [Schema.NonEmptyArray(Schema.Int.check(Schema.isBetween({ minimum: 500, maximum: 30_000 })))],
  ([cuts]) => {
    const sent = [5, 70_000, 70_000, 900, 70_000].map((length, at) =>
      new Uint8Array(length).fill(at + 1)
    )
    const stream = Buffer.concat(encode(sent.map((head) => ({ head, body: new Uint8Array(0) }))))
    const decoder = new Framing.Decoder(70_000)
    const frames: Array<Uint8Array> = []
    let kept = 0
    for (const chunk of cut(stream, cuts)) {
      frames.push(...decoder.push(chunk).frames)
      if (decoder.releaseChunk()) chunk.fill(0)
      else kept++
    }
    assert.deepStrictEqual(
      frames.map((frame, at) => Buffer.compare(frame, sent[at]!)),
      [0, 0, 0, 0, 0]
    )
    assert.isAtMost(kept, 2)
  }
)

it("gives plain byte arrays, whose slice is a copy, also from a Node.js buffer", () => {
  const [frame] = decodeAll([Buffer.from([0, 0, 0, 2, 1, 2])]).frames
  assert.strictEqual(frame!.constructor, Uint8Array)
})

const encode = (frames: ReadonlyArray<Framing.Frame>) => {
  const encoder = new Framing.Encoder()
  for (const { body, head } of frames) encoder.add(head, head.length, body)
  return encoder.take()
}

const joined = (pieces: ReadonlyArray<Uint8Array>) =>
  Uint8Array.from(pieces.flatMap((it) => [...it]))

/** Splits `bytes` into chunks, cycling through the given lengths. */
const cut = (bytes: Uint8Array, lengths: ReadonlyArray<number>) => {
  const pieces: Array<Uint8Array> = []
  for (let at = 0, nth = 0; at < bytes.length; nth++) {
    const length = lengths[nth % lengths.length]!
    pieces.push(bytes.slice(at, at + length))
    at += length
  }
  return pieces
}

const decodeAll = (pieces: ReadonlyArray<Uint8Array>, maxBytes = limitBytes) => {
  const decoder = new Framing.Decoder(maxBytes)
  const frames: Array<Uint8Array> = []
  for (const piece of pieces) {
    const decoded = decoder.push(piece)
    frames.push(...decoded.frames)
    if (decoded.invalidLength !== undefined) return { frames, invalidLength: decoded.invalidLength }
  }
  return { frames, hasPartialFrame: decoder.hasPartialFrame }
}
