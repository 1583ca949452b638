import { assert, it } from "@effect/vitest"
import { Duplex } from "../../src/rpc/Duplex.ts"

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
