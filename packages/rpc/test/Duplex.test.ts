import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Duplex } from "../src/wire/Duplex.ts"

it.each([
  [1, 0, 8192],
  [256, 10, 32],
  [1, 600_000, 2],
  [0, 0, 0],
  [257, 0, 0]
])(
  "[SR2] with batches of %i items and %i bytes, a reader accepts %i without credit",
  (items, bytes, wanted) => {
    const duplex = new Duplex(undefined as never, 1)
    const batch = { _tag: "Items", id: 1, items, body: new Uint8Array(bytes) } as const
    for (let i = 0; i < wanted; i++) assert.isUndefined(duplex.handleFrame(batch))
    assert.strictEqual(duplex.handleFrame(batch), "items without credit")
  }
)

it("[SR2] a writer rejects credit for items that it has not sent", () => {
  assert.isString(
    new Duplex(undefined as never, 1).handleFrame({ _tag: "Credit", id: 1, items: 1, bytes: 0 })
  )
})

it.effect.each([
  { chunkSize: 1, items: 600, bytes: 10, credits: 600 },
  { chunkSize: Infinity, items: 9000, bytes: 10, credits: 35 },
  { chunkSize: Infinity, items: 100, bytes: 40_000, credits: 50 }
])(
  "[SR2] items that trickle never fill the window: $items get $credits credits",
  ({ bytes, chunkSize, credits, items }) =>
    Effect.gen(function* () {
      let sent = 0
      const duplex = new Duplex({ send: () => Effect.sync(() => sent++) } as never, 1)
      const pull = yield* Stream.toPull(
        duplex.read({ decode: () => Effect.succeed([0]) }, chunkSize)
      )
      const batch = { _tag: "Items", id: 1, items: 1, body: new Uint8Array(bytes) } as const
      for (let n = 0; n <= items; n++) {
        assert.isUndefined(duplex.handleFrame(batch))
        yield* pull
      }
      assert.strictEqual(sent, credits)
    })
)
