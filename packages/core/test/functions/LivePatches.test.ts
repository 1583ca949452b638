import { assert } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { RpcClient } from "effect/rpc"
import { LiveService } from "@distri/functions/protocol/LiveService"
import { type Cloud, follow, Odd, scrape, settle, test } from "./liveCloud.ts"

/** The texts that a caller gets for `Odd("large")`, whose length is the count of the item `size`. */
const rawResults = Effect.fnUntraced(function* ({ client }: Cloud, headers = {}) {
  const texts: Array<string> = []
  const subscribe = [{ id: 1, group: 1, query: "Odd", payload: '"large"' }]
  const requests = Stream.concat(
    Stream.make({ subscribe, unsubscribe: [], sync: [] }),
    Stream.never
  )
  yield* client.stream(LiveService, requests).pipe(
    Stream.runForEach(({ updates }) => Effect.sync(() => texts.push(updates[0]!.outcome.json))),
    RpcClient.withHeaders(headers),
    Effect.forkScoped
  )
  return texts
})

const kinds = (texts: Array<string>) => texts.map((text) => text[0]).join("")

test("[FN63] only a caller that has asked gets patches, and a whole result after an error", function* (cloud) {
  yield* cloud.set("size", 1000)
  const whole = yield* rawResults(cloud)
  const patched = yield* rawResults(cloud, { "distri-patches": "1" })
  const shown = yield* follow(cloud.client, Odd, "large")
  yield* settle
  for (const size of [1001, 1_000_000, 1002, 1003])
    yield* Effect.andThen(cloud.set("size", size), settle)
  assert.deepEqual([kinds(whole), kinds(patched)], ['""{""', '"~{"~'])
  const lengths = shown.map((each) => (each === "BodyTooLarge" ? 0 : String(each).length))
  assert.deepEqual(lengths, [1000, 1001, 0, 1002, 1003])
})

test(
  "[FN69] the base of a slow reader counts towards the budget, and makes room for a view",
  function* ({ client, set }) {
    const size = Effect.map(scrape("distri_live_size"), ([bytes]) => Math.floor(bytes! / 100_000))
    const stall = Effect.fnUntraced(function* () {
      const subscribe = [{ id: 1, group: 1, query: "Odd", payload: '"large"' }]
      const first = Stream.make({ subscribe, unsubscribe: [], sync: [] })
      const fiber = yield* client.stream(LiveService, Stream.concat(first, Stream.never)).pipe(
        Stream.runForEach(() => Effect.never),
        RpcClient.withHeaders({ "distri-patches": "1" }),
        Effect.forkScoped
      )
      // Two whole results fill the window, the third waits for it, and the fourth is queued.
      for (const length of [700_000, 0, 700_000, 600_000, 500_000])
        yield* Effect.andThen(set("size", length), settle)
      return fiber
    })
    const reader = yield* stall()
    assert.strictEqual(yield* size, 5 + 6)
    yield* Effect.andThen(Fiber.interrupt(reader), settle)
    assert.deepEqual(yield* scrape("distri_live_size"), [0])

    yield* stall()
    const wide = yield* follow(client, Odd, "wide")
    yield* settle
    assert.lengthOf(wide[0] as string, 700_000)
    assert.strictEqual(yield* size, 5 + 7)
  },
  { limits: { resultsMaxBytes: 1_500_000 } }
)
