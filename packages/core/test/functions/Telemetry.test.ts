import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Tracer from "effect/Tracer"
import { Mutation, Query, Service } from "../../src/index.ts"
import { clientAs, cloudKey } from "../../../harness/callers.ts"
import { startNode, test } from "./users.ts"

class Feed extends Query.make("Feed") {}
class Post extends Mutation.make("Post") {}
class Ping extends Service.make("Ping") {}

const nothing = () => Effect.void

test("the span and the duration of a handler say whether it is a query or a mutation", function* () {
  const spans: Array<Tracer.Span> = []
  const tracer = Tracer.make({
    span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]!
  })
  yield* Effect.gen(function* () {
    const handlers = Layer.mergeAll(
      Feed.toLayer(nothing),
      Post.toLayer(nothing),
      Ping.toLayer(nothing)
    )
    yield* startNode(RpcGroup.make(Feed, Post, Ping), handlers)
    const { call } = yield* clientAs(cloudKey)
    for (const service of [Feed, Post, Ping])
      yield* Effect.withSpan(call(service, undefined), "test")
    const expected = ["query", "mutation", undefined]
    const served = spans.filter(({ kind }) => kind === "server")
    assert.deepEqual(
      served.map(({ attributes }) => attributes.get("distri.kind")),
      expected
    )
    const durations = (yield* Metric.snapshot).filter(({ id }) => id === "rpc.server.call.duration")
    assert.deepEqual(
      durations.map(({ attributes }) => attributes?.["distri.kind"]),
      expected
    )
  }).pipe(Effect.withTracer(tracer), Effect.provideService(Metric.MetricRegistry, new Map()))
})
