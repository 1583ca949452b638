import { assert, describe, it } from "@effect/vitest"
import * as Bytes from "effect/Bytes"
import * as Hex from "effect/encoding/Hex"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as fc from "fast-check"
import { UpdateInfo } from "../src/wire/UpdateInfo.ts"
import * as Wire from "../src/wire/Wire.ts"
import { WireError } from "../src/wire/wireError.ts"
import { Overloaded } from "../src/request/RpcError.ts"

const read = (head: Uint8Array, body: Uint8Array = new Uint8Array()) =>
  Result.getOrThrow(Wire.decode(Bytes.concat([head, body])))

/** Normalizes strings as the wire does: UTF-8 has no lone surrogates. */
const kept = (value: unknown): unknown =>
  JSON.parse(
    JSON.stringify(value, (_, part: unknown) =>
      typeof part === "string" ? new TextDecoder().decode(new TextEncoder().encode(part)) : part
    )
  )

const someId = fc.nat(0xffffffff)
/** The size of a body with up to four chunks. */
const someSize = fc.oneof(
  fc.integer({ min: 1, max: 3 * Wire.chunkBytes + 1 }),
  fc.constantFrom(1, Wire.chunkBytes, Wire.chunkBytes + 1, 2 * Wire.chunkBytes)
)
const someBytes = (maxLength: number) => fc.uint8Array({ maxLength })

const Name = Schema.String.check(Schema.isMaxLength(Wire.nameMaxLength))
const NonNegative = Wire.LoadHead.fields.version
const RequestHead = Schema.Struct({
  target: Schema.Struct({
    service: Name,
    mode: Schema.Literals(["typed", "bytes", "compact", "tolerant"]),
    params: Schema.optionalKey(Schema.Array(Schema.String)),
    fingerprint: Schema.optionalKey(Name)
  }),
  size: NonNegative,
  remainingMs: NonNegative,
  idempotencyKey: Schema.UndefinedOr(Name),
  log: Name,
  seen: NonNegative
})
const ReplyHead = Schema.Struct({
  outcome: Schema.Literals(["success", "failure", "refused", "open"]),
  size: NonNegative,
  load: Wire.LoadHead,
  refusal: Schema.optionalKey(WireError)
})

describe("Wire", () => {
  it.prop("[WI1] a request reads back", { head: RequestHead }, ({ head }) => {
    const id = head.size >>> 0
    const body = new TextEncoder().encode(head.target.service)
    const frame = Wire.encodeRequest(id, { ...head, target: { ...head.target } })
    const expected = { _tag: "Request", id, head, body }
    assert.deepStrictEqual(kept(read(frame, body)), kept(expected))
  })

  it.prop("[WI1] a reply reads back", { head: ReplyHead }, ({ head }) => {
    const body = Uint8Array.of(1, 2, 3)
    const message = read(Wire.encodeReply(7, head), body)
    assert.deepStrictEqual(kept(message), kept({ _tag: "Reply", id: 7, head, body }))
  })

  it.prop("[WI1] a load reads back as it was written", { head: Wire.LoadHead }, ({ head }) => {
    assert.deepStrictEqual(
      kept(read(Wire.encodeLoad(9, head))),
      kept({ _tag: "Load", id: 9, head })
    )
  })

  it.prop("[WI1] a report reads back as it was written", { info: UpdateInfo }, ({ info }) => {
    const { body, head } = Wire.encodeNode(info, 1234.4)
    assert.deepStrictEqual(kept(read(head, body)), kept({ _tag: "Node", info, ageMs: 1234 }))
  })

  it("[WI1] the frames without a head read back as they were written", () => {
    fc.assert(
      fc.property(someId, someBytes(100), fc.string(), (id, body, service) => {
        assert.deepStrictEqual(read(Wire.encodeProceed(id)), { _tag: "Proceed", id })
        assert.deepStrictEqual(read(Wire.encodeInterrupt(id)), { _tag: "Interrupt", id })
        assert.deepStrictEqual(read(Wire.encodeEnd(id)), { _tag: "End", id })
        const [items, bytes] = [body.length, id]
        assert.deepStrictEqual(read(Wire.encodeItems(id, items), body), {
          _tag: "Items",
          id,
          items,
          body
        })
        assert.deepStrictEqual(read(Wire.encodeCredit(id, { items, bytes })), {
          _tag: "Credit",
          id,
          items,
          bytes
        })
        assert.deepStrictEqual(read(Wire.encodeProbe(id, service)), { _tag: "Probe", id, service })
        assert.deepStrictEqual(read(Wire.encodeChunk(id), body), { _tag: "Chunk", id, body })
      })
    )
  })

  it("[WI2] any bytes give a message or MalformedFrame, never a defect", () => {
    fc.assert(
      fc.property(someBytes(200), fc.nat(9), (bytes, kind) => {
        if (bytes.length > 0) bytes[0] = kind
        const decoded = Wire.decode(bytes)
        if (Result.isFailure(decoded)) assert.strictEqual(decoded.failure._tag, "MalformedFrame")
      }),
      { numRuns: 2000 }
    )
  })

  it("[WI2] a truncated or corrupt head causes no defect", () => {
    const load = { inFlight: 0, queued: 0, meanMs: 0, log: "l", version: 0 }
    const refusal = new Overloaded({ retryAfterMs: 50, reason: "queue" })
    const frames = [
      Wire.encodeRequest(1, {
        target: { service: "Encrypt", mode: "bytes", params: ["a", "b"] },
        size: 5,
        remainingMs: 1000,
        idempotencyKey: "k",
        log: "l",
        seen: 3
      }),
      Wire.encodeReply(1, { outcome: "refused", size: 0, load, refusal })
    ]
    for (const frame of frames) {
      for (let at = 0; at < frame.length; at++) {
        Wire.decode(frame.subarray(0, at))
        for (let bit = 0; bit < 8; bit++) {
          const flipped = frame.slice()
          flipped[at] = flipped[at]! ^ (1 << bit)
          Wire.decode(flipped)
        }
      }
    }
  })

  it("[WI5] heads are what release 0.6.0 writes, byte for byte", () => {
    const load = { inFlight: 1, queued: 2, meanMs: 0.5, log: "l", version: 4 }
    const refusal = new Overloaded({ retryAfterMs: 50, reason: "queue" })
    const frames = [
      Wire.encodeRequest(7, {
        target: { service: "Echo", mode: "compact", fingerprint: "0123456789abcdef" },
        size: 5,
        remainingMs: 1000.5,
        idempotencyKey: "k",
        log: "l",
        seen: 3
      }),
      Wire.encodeRequest(8, {
        target: { service: "Echo", mode: "bytes", params: ["a", "ä"] },
        size: 0,
        remainingMs: 1000,
        idempotencyKey: undefined,
        log: "",
        seen: 0
      }),
      Wire.encodeReply(9, { outcome: "refused", size: 0, load, refusal }),
      Wire.encodeReply(10, { outcome: "success", size: 2, load })
    ]
    assert.deepStrictEqual(frames.map(Hex.encode), recorded)
  })

  it("a string in a head keeps a leading byte order mark", () => {
    const head = {
      target: { service: "Echo", mode: "bytes" as const, params: ["\uFEFFa"] },
      size: 0,
      remainingMs: 1,
      idempotencyKey: "\uFEFFk",
      log: "",
      seen: 0
    }
    const decoded = JSON.stringify(read(Wire.encodeRequest(1, head)))
    assert.deepStrictEqual(decoded.match(/\uFEFF./g), ["\uFEFFa", "\uFEFFk"])
  })

  it("[WI5] a reader ignores unknown trailing fields in a head", () => {
    const load = { inFlight: 1, queued: 2, meanMs: 3, log: "l", version: 4 }
    const request = {
      target: { service: "Echo", mode: "compact" as const },
      size: 0,
      remainingMs: 1,
      idempotencyKey: undefined,
      log: "",
      seen: 0
    }
    for (const frame of [
      Wire.encodeRequest(1, request),
      Wire.encodeReply(1, { outcome: "success", size: 0, load })
    ])
      assert.deepStrictEqual(read(grown(frame)), read(frame))
  })

  it(
    "[WI3] reassembles a chunked body, and never exceeds the announced size",
    { tags: "long" },
    () => {
      fc.assert(
        fc.property(someSize, (size) => {
          const body = Uint8Array.from({ length: size }, (_, at) => at % 251)
          const assembly = new Wire.BodyAssembler(size)
          const added = Wire.chunks(body).map((part) => assembly.add(part))
          const whole = added.pop()
          assert.isTrue(added.every((part) => part === "Incomplete"))
          assert.isTrue(Bytes.Equivalence(whole as Uint8Array, body))
          assert.strictEqual(assembly.add(Uint8Array.of(1)), "WrongSize")
        }),
        { numRuns: 20 }
      )
    }
  )

  it("[WI3] rejects a chunk of the wrong size without storing it", { tags: "long" }, () => {
    fc.assert(
      fc.property(someSize, fc.nat(), fc.nat(), (size, some, other) => {
        const body = new Uint8Array(size)
        const parts = Wire.chunks(body)
        const at = some % parts.length
        const assembly = new Wire.BodyAssembler(size)
        for (const part of parts.slice(0, at)) assembly.add(part)
        const right = parts[at]!.length
        const wrong = other % (2 * Wire.chunkBytes)
        for (const length of [0, 1, right - 1, right + 1, wrong].filter((n) => n !== right))
          assert.strictEqual(assembly.add(new Uint8Array(length)), "WrongSize")
        for (const part of parts.slice(at, -1)) assert.strictEqual(assembly.add(part), "Incomplete")
        assert.deepStrictEqual(assembly.add(parts.at(-1)!), body)
      }),
      { numRuns: 50 }
    )
  })

  it("splits a body into chunks of 256 KiB", () => {
    const body = new Uint8Array(Wire.chunkBytes * 2 + 1)
    assert.deepStrictEqual(
      Wire.chunks(body).map(({ length }) => length),
      [Wire.chunkBytes, Wire.chunkBytes, 1]
    )
  })
})

/** The frame of a later release, whose head has three bytes more. */
const grown = (frame: Uint8Array, trailer = [1, 2, 3]) => {
  const longer = Bytes.concat([frame, Uint8Array.from(trailer)])
  longer[6] = longer[6]! + trailer.length
  return longer
}

/** Written by release 0.6.0. */
const recorded = [
  "0100000007003a00190600044563686f00103031323334353637383961626364656600000000000014400000000000448f40000000000000084000016c0100016b",
  "0100000008002d00100900044563686f00020001610002c3a400000000000000000000000000408f400000000000000000000000",
  "04000000090046020000000000000000000000000000f03f0000000000000040000000000000e03f000000000000104000016c001817200a0fcaf4fac9c4b8a25d64c8e1eba87c057175657565",
  "040000000a002e000000000000000040000000000000f03f0000000000000040000000000000e03f000000000000104000016c0000"
]
