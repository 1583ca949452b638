import { assert, describe, it } from "@effect/vitest"
import * as Bytes from "effect/Bytes"
import * as Hex from "effect/encoding/Hex"
import * as Result from "effect/Result"
import * as fc from "fast-check"
import { UpdateInfo } from "../../src/rpc/UpdateInfo.ts"
import * as Handshake from "../../src/rpc/Handshake.ts"
import * as Wire from "../../src/rpc/Wire.ts"
import { Overloaded } from "../../src/rpc/RpcError.ts"

const newest = Wire.headCodecOf(Handshake.protocol.max)
const read = (head: Uint8Array, body: Uint8Array = new Uint8Array(), heads = newest) =>
  Result.getOrThrow(Wire.decode(heads, Bytes.concat([head, body])))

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

describe("Wire", () => {
  describe.each([1, 2])("protocol %i", (protocol) => {
    const heads = Wire.headCodecOf(protocol)

    it.prop("[WI1] a request reads back", { head: Wire.RequestHead }, ({ head }) => {
      // Protocol 1 knows no other form.
      if (protocol === 1 && !["typed", "bytes"].includes(head.target.mode)) return
      const id = head.size >>> 0
      const body = new TextEncoder().encode(head.target.service)
      const frame = Wire.encodeRequest(heads, id, { ...head, target: { ...head.target } })
      const expected = { _tag: "Request", id, head, body }
      assert.deepStrictEqual(kept(read(frame, body, heads)), kept(expected))
    })

    it.prop("[WI1] a reply reads back", { head: Wire.ReplyHead }, ({ head }) => {
      const body = Uint8Array.of(1, 2, 3)
      const message = read(Wire.encodeReply(heads, 7, head), body, heads)
      assert.deepStrictEqual(kept(message), kept({ _tag: "Reply", id: 7, head, body }))
    })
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
        for (const protocol of [1, 2]) {
          const decoded = Wire.decode(Wire.headCodecOf(protocol), bytes)
          if (Result.isFailure(decoded)) assert.strictEqual(decoded.failure._tag, "MalformedFrame")
        }
      }),
      { numRuns: 2000 }
    )
  })

  it.each([1, 2])(
    "[WI2] a truncated or corrupt head of protocol %i causes no defect",
    (protocol) => {
      const heads = Wire.headCodecOf(protocol)
      const load = { inFlight: 0, queued: 0, meanMs: 0, log: "l", version: 0 }
      const refusal = new Overloaded({ retryAfterMs: 50, reason: "queue" })
      const frames = [
        Wire.encodeRequest(heads, 1, {
          target: { service: "Encrypt", mode: "bytes", params: ["a", "b"] },
          size: 5,
          remainingMs: 1000,
          idempotencyKey: "k",
          log: "l",
          seen: 3
        }),
        Wire.encodeReply(heads, 1, { outcome: "refused", size: 0, load, refusal })
      ]
      for (const frame of frames) {
        for (let at = 0; at < frame.length; at++) {
          Wire.decode(heads, frame.subarray(0, at))
          for (let bit = 0; bit < 8; bit++) {
            const flipped = frame.slice()
            flipped[at] = flipped[at]! ^ (1 << bit)
            Wire.decode(heads, flipped)
          }
        }
      }
    }
  )

  it("[WI5] protocol 1 is what the first release writes, byte for byte", () => {
    const heads = Wire.headCodecOf(1)
    const load = { inFlight: 1, queued: 2, meanMs: 0.5, log: "l", version: 4 }
    const refusal = new Overloaded({ retryAfterMs: 50, reason: "queue" })
    const frames = [
      Wire.encodeRequest(heads, 7, {
        target: { service: "Echo", mode: "typed", fingerprint: "0123456789abcdef" },
        size: 5,
        remainingMs: 1000.5,
        idempotencyKey: "k",
        log: "l",
        seen: 3
      }),
      Wire.encodeRequest(heads, 8, {
        target: { service: "Echo", mode: "bytes", params: ["a", "ä"] },
        size: 0,
        remainingMs: 1000,
        idempotencyKey: undefined,
        log: "",
        seen: 0
      }),
      Wire.encodeReply(heads, 9, { outcome: "refused", size: 0, load, refusal }),
      Wire.encodeReply(heads, 10, { outcome: "success", size: 2, load })
    ]
    assert.deepStrictEqual(frames.map(Hex.encode), ofFirstRelease)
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
    const decoded = JSON.stringify(read(Wire.encodeRequest(newest, 1, head)))
    assert.deepStrictEqual(decoded.match(/\uFEFF./g), ["\uFEFFa", "\uFEFFk"])
  })

  it("[WI5] protocol 2 ignores unknown trailing fields in a head", () => {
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
      Wire.encodeRequest(newest, 1, request),
      Wire.encodeReply(newest, 1, { outcome: "success", size: 0, load })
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
          const added = Wire.chunks(body, 0).map((part) => assembly.add(part))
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
        const parts = Wire.chunks(body, 0)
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
      Wire.chunks(body, 0).map(({ length }) => length),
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

/** Written by commit 998e452. */
const ofFirstRelease = [
  "010000000700504f20d8c79ca30d1030313233343536373839616263646566e1959be8110a8895aad41f016c88ddcbb62a016ba0e6fbb72b044563686fd1c6b9912d06ddbbdbf65baa9c01019081dc9b76057479706564",
  "0100000008003c3b209885edd7100602016102c3a4e1959be811008895aad41f00a0e6fbb72b044563686fd1c6b9912d00d9bbdbf65bd00f9081dc9b76056279746573",
  "040000000900575620e1959be8110098d3f88e220772656675736564f8ebc3a824160a0fcaf4fac9c4b8a25d64c8e1eba87c057175657565c89eeb8173208895aad41f016cb9e9b59c2308a1a5808c2c04e1cd8ce53402c5cfcef96e0a01",
  "040000000a003b3a20e1959be8110498d3f88e220773756363657373c89eeb8173208895aad41f016cb9e9b59c2308a1a5808c2c04e1cd8ce53402c5cfcef96e0a01"
]
