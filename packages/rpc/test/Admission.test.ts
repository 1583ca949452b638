import { assert, describe, it } from "@effect/vitest"
import * as fc from "fast-check"
import * as Admission from "../src/admission/pure/Admission.ts"
import type { Arrival } from "../src/admission/pure/AdmissionDecision.ts"
import { Overloaded } from "../src/request/RpcError.ts"

const limits: Admission.Limits = {
  ...Admission.defaultLimits,
  queueMax: 3,
  waitingMax: 5,
  heldBytesMax: 1000,
  bodyBytesMax: 400,
  connectionMax: 4,
  connectionWaitsMax: 6
}

const ready = (overrides: Partial<Admission.Limits> = {}) => {
  const state = Admission.make(
    [
      { service: "Slow", concurrency: 1, isSheddable: true },
      { service: "Wide", concurrency: 2, isSheddable: true },
      { service: "Write", concurrency: 9, isSheddable: true, decodingBytesMax: 100 },
      { service: "Stats", concurrency: 256, isSheddable: false },
      { service: "Watch", concurrency: 3, isSheddable: true, isLongLived: true }
    ],
    { ...limits, ...overrides }
  )
  Admission.open(state)
  return state
}

const arrival = (id: number, overrides: Partial<Arrival> = {}): Arrival => ({
  id,
  connection: id,
  isFromNode: false,
  service: "Slow",
  bytes: 10,
  remainingMs: 1000,
  nowMs: 0,
  heapRatio: 0,
  eventLoopP99Ms: 0,
  ...overrides
})

const take = (state: Admission.State, id: number, overrides: Partial<Arrival> = {}) => {
  const decision = Admission.admit(state, arrival(id, overrides))
  assert.strictEqual(decision._tag, "Accepted")
  return Admission.completeUpload(state, id, overrides.nowMs ?? 0)
}

describe("memory", () => {
  it("[LI6] a full heap sheds services but not the database, which decodes a bounded amount", () => {
    const state = ready()
    assert.include(Admission.admit(state, arrival(1, { heapRatio: 0.9 })), { reason: "memory" })
    const write = (id: number, bytes: number) =>
      take(state, id, { service: "Write", bytes, heapRatio: 0.9 })
    assert.lengthOf(write(2, 300), 1)
    for (const id of [3, 4, 5]) assert.isEmpty(write(id, 50))
    assert.deepStrictEqual(
      Admission.finish(state, 2, true, 1).map(({ id }) => id),
      [3, 4]
    )
  })

  it("[LI7] uploads leave a reserve, and stalled uploads are dropped when memory is short", () => {
    const state = ready()
    const ask = (id: number, bytes: number) =>
      Admission.admit(state, arrival(id, { bytes, remainingMs: 60_000 }))._tag
    assert.deepStrictEqual(
      [ask(1, 400), ask(2, 400), ask(3, 200)],
      ["Accepted", "Accepted", "Overloaded"]
    )
    take(state, 4, { remainingMs: 60_000 })
    assert.isEmpty(Admission.tick(state, 1999))
    Admission.recordProgress(state, 2, 1999)
    assert.isEmpty(Admission.tick(state, 2500))
    ask(5, 200)
    assert.deepStrictEqual(Admission.tick(state, 2500), [{ _tag: "Disconnect", id: 1 }])
  })
})

describe("Admission", () => {
  it("starts requests first come, first served, as many as the service allows", () => {
    const state = ready()
    assert.deepStrictEqual(take(state, 1), [{ _tag: "Start", id: 1 }])
    assert.deepStrictEqual(take(state, 2), [])
    assert.deepStrictEqual(take(state, 3), [])
    assert.deepStrictEqual(Admission.finish(state, 1, true, 5), [{ _tag: "Start", id: 2 }])
    assert.deepStrictEqual(Admission.finish(state, 2, true, 9), [{ _tag: "Start", id: 3 }])
  })

  it("one service's queue does not hold up another's", () => {
    const state = ready()
    for (const id of [1, 2, 3]) take(state, id)
    assert.deepStrictEqual(take(state, 4, { service: "Wide" }), [{ _tag: "Start", id: 4 }])
  })

  it.each<readonly [string, Partial<Arrival>, string]>([
    ["a body over the limit", { bytes: 401 }, "BodyTooLarge"],
    ["no time left", { remainingMs: 0 }, "DeadlineExceeded"],
    ["a full heap", { heapRatio: 0.9 }, "memory"],
    ["a slow event loop", { eventLoopP99Ms: 300 }, "eventLoop"],
    ["a full queue", { connection: 99 }, "queue"]
  ])("[CL9] refuses %s, and holds nothing for it", (_, overrides, expected) => {
    const state = ready()
    for (const id of [1, 2, 3, 4]) take(state, id)
    const held = state.heldBytes
    const decision = Admission.admit(state, arrival(5, overrides))
    const reason = "reason" in decision ? decision.reason : ""
    assert.strictEqual(reason, expected)
    assert.strictEqual(state.heldBytes, held)
    assert.isFalse(state.requests.has(5))
  })

  it("[CL10] refuses a body that the node has no memory for", () => {
    const state = ready()
    for (const id of [1, 2]) take(state, id, { bytes: 400 })
    const decision = Admission.admit(state, arrival(3, { bytes: 400 }))
    assert.deepInclude(decision, { _tag: "Overloaded", reason: "memory" })
  })

  it("[CL10] a request holds its memory until its reply is sent", () => {
    const state = ready()
    take(state, 1, { bytes: 400 })
    Admission.finish(state, 1, true, 1)
    assert.strictEqual(state.heldBytes, 400)
    Admission.release(state, 1)
    assert.strictEqual(state.heldBytes, 0)
    assert.strictEqual(state.usages.size, 0)
  })

  it("[CL10] unread replies count against new requests", () => {
    const state = ready()
    take(state, 1, { bytes: 10 })
    Admission.finish(state, 1, true, 1, 995)
    const decision = Admission.admit(state, arrival(2, { connection: 1 }))
    assert.deepInclude(decision, { _tag: "Overloaded", reason: "memory" })
    Admission.release(state, 1)
    assert.deepInclude(Admission.admit(state, arrival(3, { connection: 1, bytes: 400 })), {
      _tag: "Accepted"
    })
  })

  it("[CL10] an expired request never starts", () => {
    const state = ready()
    take(state, 1, { remainingMs: 5000 })
    take(state, 2, { remainingMs: 10 })
    const commands = Admission.finish(state, 1, true, 100)
    assert.deepStrictEqual(commands, [{ _tag: "Reject", id: 2, reason: "DeadlineExceeded" }])
  })

  it("a tick fails expired queued requests and interrupts expired handlers", () => {
    const state = ready()
    take(state, 1, { remainingMs: 10 })
    take(state, 2, { remainingMs: 20 })
    assert.deepStrictEqual(Admission.tick(state, 9), [])
    assert.deepStrictEqual(Admission.tick(state, 30), [
      { _tag: "Interrupt", id: 1, reason: "deadline" },
      { _tag: "Reject", id: 2, reason: "DeadlineExceeded" }
    ])
    assert.deepStrictEqual(Admission.tick(state, 40), [])
    Admission.finish(state, 1, false, 41)
    assert.strictEqual(state.counters.failed, 2)
  })

  it("[CL18] a drain redirects queued requests, lets handlers finish, and starts no more", () => {
    const state = ready()
    for (const id of [1, 2, 3]) take(state, id)
    Admission.admit(state, arrival(4))
    assert.deepStrictEqual(Admission.drain(state), [
      { _tag: "Reject", id: 2, reason: "Draining" },
      { _tag: "Reject", id: 3, reason: "Draining" },
      { _tag: "Reject", id: 4, reason: "Draining" }
    ])
    assert.deepInclude(Admission.admit(state, arrival(5)), { _tag: "Refused", reason: "Draining" })
    assert.deepStrictEqual(Admission.finish(state, 1, true, 1), [])
    assert.strictEqual(state.counters.completed, 1)
    assert.strictEqual(state.counters.handedBack, 3)
  })

  it("[CL18] a drain interrupts and redirects running long polls", () => {
    const state = ready()
    take(state, 1)
    for (const id of [2, 3, 4, 5]) Admission.admit(state, arrival(id, { service: "Watch" }))
    for (const id of [2, 3, 4, 5]) Admission.completeUpload(state, id, 0)
    assert.deepStrictEqual([state.running, state.longLived], [4, 3])
    assert.deepStrictEqual(Admission.cancel(state, 4), [
      { _tag: "Interrupt", id: 4, reason: "cancelled" }
    ])
    assert.deepStrictEqual(Admission.drain(state), [
      { _tag: "Interrupt", id: 2, reason: "draining" },
      { _tag: "Interrupt", id: 3, reason: "draining" },
      { _tag: "Reject", id: 5, reason: "Draining" }
    ])
    for (const id of [2, 3, 4]) Admission.finish(state, id, false, 9)
    assert.deepStrictEqual([state.running, state.longLived], [1, 0])
    assert.deepInclude(state.counters, { handedBack: 3, cancelled: 1, failed: 0, completed: 0 })
  })

  it("long polls do not count toward handler time", () => {
    const state = ready()
    take(state, 1, { service: "Watch" })
    Admission.finish(state, 1, true, 20_000)
    assert.strictEqual(state.bulkheads.get("Watch")!.meanMs, 0)
    assert.deepInclude(state.counters, { completed: 1, taskTimeMs: 0 })
  })

  it("[CL10] a connection at its limit of long polls still accepts other requests", () => {
    const state = ready({ waitingMax: 20, queueMax: 20 })
    const ask = (id: number, service: string) =>
      Admission.admit(state, arrival(id, { service, connection: 1 }))
    for (const id of [1, 2, 3, 4, 5, 6]) assert.strictEqual(ask(id, "Watch")._tag, "Accepted")
    const refused = ask(7, "Watch")
    assert.deepInclude(refused, { _tag: "Overloaded", reason: "connection", retryAfterMs: 1000 })
    for (const id of [8, 9, 10, 11]) assert.strictEqual(ask(id, "Slow")._tag, "Accepted")
    assert.deepInclude(ask(12, "Slow"), { _tag: "Overloaded", reason: "connection" })
  })

  it("[CL10] a connection may have 4,096 long polls and 256 other requests", () => {
    assert.deepInclude(Admission.defaultLimits, { connectionMax: 256, connectionWaitsMax: 4096 })
  })

  it("[CL10] long polls are rejected instead of queued, so that none starves", () => {
    const state = ready()
    for (const id of [1, 2, 3]) take(state, id, { service: "Watch" })
    const refused = Admission.admit(state, arrival(4, { service: "Watch" }))
    assert.deepInclude(refused, { _tag: "Overloaded", reason: "queue", retryAfterMs: 1000 })
    Admission.finish(state, 1, true, 1)
    take(state, 5, { service: "Watch" })
  })

  it("the error for a connection at its limit explains what to do", () => {
    const { message } = new Overloaded({ reason: "connection", retryAfterMs: 1000 })
    assert.match(message, /this connection .* end some, .* try again in 1000 ms/)
  })

  it("a stall of the event loop that is over refuses nothing", () => {
    take(ready(), 1, { eventLoopP99Ms: 9999, hasCaughtUp: true })
  })

  it("[LI34] a delay that large requests have caused refuses only large ones", () => {
    const load = { eventLoopP99Ms: 9999, isDelayedByLarge: true }
    const roomy = { bodyBytesMax: 1e6, heldBytesMax: 1e7 }
    take(ready(roomy), 1, { ...load, bytes: 1000 })
    assert.deepInclude(Admission.admit(ready(roomy), arrival(1, { ...load, bytes: 100_000 })), {
      _tag: "Overloaded",
      reason: "eventLoop"
    })
  })

  it("[CL11] an `always` service is accepted in every state, and is not counted", () => {
    const state = ready({ waitingMax: 0 })
    Admission.drain(state)
    const commands = take(state, 1, { service: "Stats", heapRatio: 1, eventLoopP99Ms: 9999 })
    assert.deepStrictEqual(commands, [{ _tag: "Start", id: 1 }])
    assert.strictEqual(state.counters.received, 0)
  })

  it("[CL10] a service that is always answered still has limits for each connection", () => {
    const state = ready()
    const ask = (id: number, overrides: Partial<Arrival> = {}) =>
      Admission.admit(state, arrival(id, { service: "Stats", connection: 1, ...overrides }))
    assert.deepInclude(ask(1, { bytes: 5000 }), { reason: "BodyTooLarge", maxBytes: 4096 })
    for (let id = 2; id < 66; id++) assert.strictEqual(ask(id)._tag, "Accepted")
    assert.deepInclude(ask(66), { _tag: "Overloaded", reason: "connection" })
    assert.strictEqual(ask(67, { connection: 2 })._tag, "Accepted")
    assert.strictEqual(ask(68, { isFromNode: true, bytes: 5000 })._tag, "Accepted")
  })

  it("[CL10] a stalled upload expires, but an upload that makes progress does not", () => {
    const state = ready({ uploadIdleMs: 100 })
    for (const id of [1, 2]) Admission.admit(state, arrival(id))
    Admission.recordProgress(state, 2, 80)
    assert.deepStrictEqual(Admission.tick(state, 120), [
      { _tag: "Reject", id: 1, reason: "DeadlineExceeded" }
    ])
    Admission.completeUpload(state, 2, 150)
    assert.deepStrictEqual(Admission.tick(state, 500), [])
  })

  it("[CL10] one connection cannot use the whole memory budget", () => {
    const state = ready({ connectionBytesMax: 300 })
    const ask = (id: number, connection: number) =>
      Admission.admit(state, arrival(id, { connection, bytes: 200 }))
    assert.strictEqual(ask(1, 1)._tag, "Accepted")
    assert.deepInclude(ask(2, 1), { _tag: "Overloaded", reason: "connection" })
    assert.strictEqual(ask(3, 2)._tag, "Accepted")
  })

  it("`retryAfterMs` is the estimated queue time, between 50 ms and 5 s", () => {
    const state = ready()
    const refusal = () => Admission.admit(state, arrival(99))
    for (const id of [1, 2, 3, 4]) take(state, id)
    assert.deepInclude(refusal(), { retryAfterMs: 50 })
    state.bulkheads.get("Slow")!.meanMs = 300
    assert.deepInclude(refusal(), { retryAfterMs: 900 })
    state.bulkheads.get("Slow")!.meanMs = 60_000
    assert.deepInclude(refusal(), { retryAfterMs: 5000 })
  })

  // The machine checks CL10 and CL21 after every step and throws; here any interleaving is driven.
  it("[CL8] [CL21] every request ends exactly once, and the counters add up, in any order of events", () => {
    const event = fc.record({
      kind: fc.constantFrom(
        "arrive",
        "upload",
        "finish",
        "release",
        "cancel",
        "tick",
        "drain",
        "stop"
      ),
      pick: fc.nat(1000),
      bytes: fc.nat(500),
      remainingMs: fc.nat(50),
      service: fc.constantFrom("Slow", "Wide", "Stats", "Watch"),
      ok: fc.boolean(),
      afterMs: fc.nat(20)
    })
    fc.assert(
      fc.property(fc.array(event, { maxLength: 120 }), (events) => {
        const state = ready()
        const running = new Set<number>()
        const ended = new Map<number, number>()
        let nowMs = 0
        let lastId = 0
        const end = (id: number) => ended.set(id, (ended.get(id) ?? 0) + 1)
        const execute = (commands: ReadonlyArray<Admission.Command>) => {
          for (const { _tag, id } of commands) {
            if (_tag === "Start") running.add(id)
            if (_tag === "Reject") end(id)
          }
        }
        for (const { afterMs, bytes, kind, ok, pick, remainingMs, service } of events) {
          nowMs += afterMs
          const ids = [...state.requests.keys()]
          const id = ids[pick % Math.max(ids.length, 1)] ?? 0
          const phase = state.requests.get(id)?.phase
          if (kind === "arrive") {
            const decision = Admission.admit(
              state,
              arrival(++lastId, { bytes, remainingMs, service, nowMs, connection: pick % 3 })
            )
            if (decision._tag !== "Accepted") end(lastId)
          }
          if (kind === "upload") execute(Admission.completeUpload(state, id, nowMs))
          if (kind === "finish" && phase === "running") {
            running.delete(id)
            end(id)
            execute(Admission.finish(state, id, ok, nowMs))
          }
          if (kind === "release" && phase === "replying") Admission.release(state, id)
          if (kind === "cancel") {
            if (phase === "uploading" || phase === "queued") end(id)
            execute(Admission.cancel(state, id))
          }
          if (kind === "tick") execute(Admission.tick(state, nowMs))
          if (kind === "drain") execute(Admission.drain(state))
          if (kind === "stop") execute(Admission.stop(state))
        }
        for (const id of running) {
          end(id)
          execute(Admission.finish(state, id, true, nowMs))
        }
        execute(Admission.drain(state))
        // After a drain, only requests to `always` services remain queued.
        for (const { id, phase } of Array.from(state.requests.values())) {
          if (phase === "replying") continue
          end(id)
          execute(Admission.cancel(state, id))
        }
        for (const [id, count] of ended) assert.strictEqual(count, 1, `request ${id}`)
        assert.strictEqual(ended.size, lastId)
        assert.strictEqual(state.queued + state.running, 0)
      }),
      { numRuns: 300 }
    )
  })
})
