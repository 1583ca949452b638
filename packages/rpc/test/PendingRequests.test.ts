import { assert, describe, it } from "@effect/vitest"
import * as Bytes from "effect/Bytes"
import * as Effect from "effect/Effect"
import * as fc from "fast-check"
import { type Reply, type Request, RequestLost } from "../src/wire/ClientConnection.ts"
import { PendingRequests } from "../src/wire/pendingRequests.ts"
import * as Wire from "../src/wire/Wire.ts"

const load = { inFlight: 0, queued: 0, meanMs: 0, log: "", version: 0 }

/** A `PendingRequests` that records which requests were sent, and how each ended. */
const open = (limits = { requests: 256, bytes: 1000 }) => {
  const sent: Array<number> = []
  const uploaded: Array<number> = []
  const ended = new Map<Request, Reply | RequestLost>()
  const later: Array<() => void> = []
  const pending = new PendingRequests({
    lastReceivedMs: () => 0,
    limits,
    send: (id) => sent.push(id),
    open: () => assert.fail("no request streams"),
    upload: (id) => uploaded.push(id),
    onReport: () => Effect.void,
    onHeartbeat: () => undefined,
    lostError: (started) => new RequestLost({ node: "a", started }),
    defer: (callback) => later.push(callback)
  })
  const endTurn = () => later.splice(0).forEach((callback) => callback())
  const request = (more: Partial<Request> = {}) => {
    const made: Request = {
      body: new Uint8Array(),
      countsTowardLimits: true,
      canRetryElsewhere: undefined,
      head: () => assert.fail("the connection writes it"),
      onReply: (reply) => ended.set(made, reply),
      onLost: (lost) => ended.set(made, lost),
      ...more
    }
    return { made, id: pending.add(made) }
  }
  const take = (head: Uint8Array, part = new Uint8Array()) =>
    pending.handleFrame(Bytes.concat([head, part])) ?? Effect.void
  const answer = (id: number) => take(Wire.encodeReply(id, { outcome: "success", size: 0, load }))
  return { answer, ended, endTurn, sent, pending, request, take, uploaded }
}

describe("PendingRequests", () => {
  it.effect("uploads each body once: that of a lone request at once, others after Proceed", () =>
    Effect.gen(function* () {
      const { request, take, uploaded } = open({ requests: 256, bytes: Infinity })
      const ids = [1, 2].map(() => request({ body: new Uint8Array(100_000) }).id)
      assert.deepStrictEqual(uploaded, ids.slice(0, 1))
      for (const id of ids) yield* take(Wire.encodeProceed(id))
      assert.deepStrictEqual(uploaded, ids)
    })
  )

  it.effect.each([0, 1, 4463, 4465])(
    "[WI3] rejects a chunk of %i bytes when 4,464 bytes of the reply remain",
    (length) =>
      Effect.gen(function* () {
        const { ended, pending, request, take } = open()
        const body = new Uint8Array(Wire.chunkBytes + 4464)
        const head: Wire.ReplyHead = { outcome: "success", size: body.length, load }
        const right = request()
        const wrong = request()
        for (const { id } of [right, wrong])
          yield* take(Wire.encodeReply(id, head), body.subarray(0, Wire.chunkBytes))
        yield* take(Wire.encodeChunk(right.id), body.subarray(Wire.chunkBytes))
        assert.deepStrictEqual(ended.get(right.made), { head, body })
        const part = new Uint8Array(length)
        const { message } = yield* Effect.flip(take(Wire.encodeChunk(wrong.id), part))
        assert.include(message, "chunk has the wrong size")
        assert.strictEqual(pending.size, 1)
      })
  )

  it.effect("[WI3] a reply without a body completes immediately", () =>
    Effect.gen(function* () {
      const { answer, ended, request } = open()
      const { id, made } = request()
      yield* answer(id)
      assert.deepNestedInclude(ended.get(made), { "head.size": 0, "body.length": 0 })
    })
  )

  it("[CL27] sends requests in order, within the node's request and byte limits", () => {
    const step = fc.record({
      bytes: fc.nat(600),
      ends: fc.nat(9),
      countsTowardLimits: fc.boolean()
    })
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const { answer, endTurn, sent, pending, request } = open({ requests: 3, bytes: 1000 })
        const bytes = new Map<number, number>()
        const asked: Array<number> = []
        const atNodeNow = () => sent.filter((id) => bytes.has(id))
        const end = (id: number, isAnswered: boolean) => {
          bytes.delete(id)
          if (isAnswered) Effect.runSync(answer(id))
          else pending.cancel(id)
          endTurn()
        }
        for (const { bytes: length, ends, countsTowardLimits } of steps) {
          if (!countsTowardLimits) {
            const before = sent.length
            const { id } = request({ countsTowardLimits, body: new Uint8Array(length) })
            assert.deepStrictEqual(sent.slice(before), [id])
            sent.pop()
            pending.cancel(id)
            continue
          }
          asked.push(request({ body: new Uint8Array(length) }).id)
          bytes.set(asked.at(-1)!, length)
          const all = Array.from(bytes.keys())
          const ending = all[ends]
          if (ending !== undefined) end(ending, sent.includes(ending))
          const atNode = atNodeNow()
          const sum = atNode.reduce((sum, id) => sum + bytes.get(id)!, 0)
          assert.isAtMost(atNode.length, 3)
          assert.isTrue(atNode.length === 1 || sum <= 1000)
        }
        for (let id = atNodeNow()[0]; id !== undefined; id = atNodeNow()[0]) end(id, true)
        assert.strictEqual(bytes.size, 0)
        assert.strictEqual(pending.size, 0)
        assert.deepStrictEqual(
          sent,
          sent.toSorted((a, b) => a - b)
        )
      })
    )
  })

  it("[CL27] cancelling all requests at once sends none of the queued ones", () => {
    const { endTurn, sent, pending, request } = open({ requests: 1, bytes: 1000 })
    const ids = [request().id, request().id, request().id]
    for (const id of ids) pending.cancel(id)
    endTurn()
    assert.deepStrictEqual(sent, [ids[0]])
  })

  it("[CL27] cancelling a large request unblocks the requests behind it", () => {
    const { endTurn, sent, pending, request } = open({ requests: 9, bytes: 1000 })
    const [first, large, last] = [900, 900, 50].map(
      (length) => request({ body: new Uint8Array(length) }).id
    )
    assert.deepStrictEqual(sent, [first])
    pending.cancel(large!)
    endTurn()
    assert.deepStrictEqual(sent, [first, last])
  })

  it("[CL27] a queued request fails as not started when the connection closes", () => {
    const { ended, pending, request } = open({ requests: 1, bytes: 1000 })
    const requests = [request(), request()]
    pending.failAll()
    assert.deepStrictEqual(
      requests.map(({ made }) => (ended.get(made) as RequestLost).started),
      [true, false]
    )
  })
})
