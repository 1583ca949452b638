import { type Client, DetailedStats, Transport } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Scope, Stream } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Platform, test } from "../../gateway/test/support.ts"
import { makeSampler } from "../src/overview/sampler.ts"
import { Die, Echo, Notes, Reject, send, startDashboard, startNode, token } from "./support.ts"

long(test)(
  "[DA4] no route gives data without the token, and none changes anything by default",
  function* () {
    const client = yield* startNode
    const url = yield* startDashboard(client, { token })
    for (const line of ["GET status", "GET documents", "GET explain", "GET changes", "POST call"]) {
      assert.match(yield* send(url, line), /^401/)
      assert.match(yield* send(url, line, { authorization: "Bearer wrong" }), /^401/)
    }
    const login = { authorization: `Bearer ${token}` }
    assert.match(yield* send(url, "GET status", login), /^200/)
    assert.match(yield* send(url, "GET status", { ...login, origin: "http://other.test" }), /^403/)
    assert.match(yield* send(url, "POST call?service=Echo", login), /^403.*allowCalls/)
    assert.match(yield* send(url, "POST fault", login), /^404/)
    const writable = yield* startDashboard(client, { allowCalls: true })
    assert.match(
      yield* send(writable, "POST call?service=DeleteDocument"),
      /^400.*of the application/
    )
  }
)

test("[DA4] a dashboard that needs a token does not start without a good one", function* () {
  const client = yield* startNode
  const withKey = Effect.provideService(Transport, { ...(yield* Transport), isProven: true })
  for (const [start, message] of [
    [startDashboard(client, { listen: "0.0.0.0:0" }), "other machines"],
    [startDashboard(client, { hosts: ["dashboard.test"] }), "other machines"],
    [startDashboard(client, { token: "" }), "at least 16"],
    [withKey(startDashboard(client)), "the cloud has a key"]
  ] as const)
    assert.include((yield* Effect.flip(start)).message, message)
})

test("[GW80] a dashboard without a token refuses a forwarded request", function* () {
  const client = yield* startNode
  const token = "0123456789abcdef"
  const headers = { "x-forwarded-for": "192.0.2.1", authorization: `Bearer ${token}` }
  for (const [options, status] of [
    [{}, 403],
    [{ token }, 200]
  ] as const) {
    const url = yield* startDashboard(client, options)
    const response = yield* Effect.promise(() => fetch(`${url}/api/status`, { headers }))
    assert.equal(response.status, status)
  }
})

test("a filter takes dates as documents show them, and a wrong one is explained", function* () {
  const client = yield* startNode
  yield* client.collection(Notes).add({ _id: "1", text: "", at: new Date("2026-03-02") })
  const url = yield* startDashboard(client)
  for (const [filter, answer] of [
    ['{"at":{"$date":"2026-03-02"}}', /^200.*"at":\{"\$date":"2026-03-02T00:00:00.000Z"/],
    ['{"at":{"$gt":{"$date":"2026-03-02"}}}', /^200 \{"documents":\[\]/],
    ['{"at":{"$date":"2026-02-30"}}', /^400.*a date is/],
    ["{text: 1}", /^400.*write JSON like/],
    ["[]", /^400.*not an object/],
    ['{"text":{"$nope":1}}', /^400.*\$nope/]
  ] as const)
    assert.match(
      yield* send(url, `GET documents?collection=notes&filter=${encodeURIComponent(filter)}`),
      answer
    )
})

simulated("[DA2] polls once per interval for all pages, and never without one", () =>
  Effect.gen(function* () {
    const client = yield* startNode
    let polls = 0
    const call: Client["Service"]["call"] = (...args) =>
      Effect.tap(client.call(...args), () =>
        Effect.sync(() => (polls += Number(Object.is(args[0], DetailedStats))))
      )
    const sample = yield* makeSampler({ ...client, call }, 2000)
    const tenPages = Effect.replicateEffect(sample, 10, { concurrency: 10 })
    yield* Effect.replicateEffect(Effect.delay(tenPages, 1100), 6)
    yield* Effect.sleep("10 seconds")
    assert.strictEqual(polls, 3)
  }).pipe(Effect.provide(Platform))
)

simulated("[DA1] counts the errors of each service, and marks only its defects", () =>
  Effect.gen(function* () {
    const client = yield* startNode
    const sample = yield* makeSampler(client, 2000)
    yield* sample
    yield* client.call(Echo, "")
    yield* Effect.replicateEffect(Effect.flip(client.call(Reject, "")), 4)
    yield* Effect.flip(client.call(Die, undefined))
    const { services } = yield* Effect.delay(sample, 2000)
    assert.deepStrictEqual<unknown>(
      services.slice(0, 3).map((row) => [row.name, row.errors, row.isFailing, row.errorTotals]),
      [
        ["Die", [null, 0.5], true, [["ServiceFailed", 1]]],
        ["Echo", [null, 0], false, []],
        ["Reject", [null, 2], false, [["_OTHER", 4]]]
      ]
    )
  }).pipe(Effect.provide(Platform))
)

test("[GW9] a dashboard that stops answers the request that waits for a poll", function* () {
  const client = yield* startNode
  const [polling, finish] = [Latch.makeUnsafe(false), Latch.makeUnsafe(false)]
  const nodes = Stream.unwrap(Effect.as(Effect.andThen(polling.open, finish.await), client.nodes))
  const scope = yield* Scope.make()
  const url = yield* Scope.provide(startDashboard({ ...client, nodes }), scope)
  const request = yield* Effect.forkChild(send(url, "GET status"))
  yield* polling.await
  const stopping = yield* Effect.forkChild(Scope.close(scope, Exit.void), {
    startImmediately: true
  })
  yield* finish.open
  assert.match(yield* Fiber.join(request), /^200/)
  yield* Fiber.join(stopping)
})
