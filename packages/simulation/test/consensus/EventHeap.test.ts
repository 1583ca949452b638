import { assert, describe, it } from "@effect/vitest"
import * as fc from "fast-check"
import { EventHeap } from "./EventHeap.ts"

describe("EventHeap", () => {
  it("orders tasks by time, then by insertion", () => {
    fc.assert(
      fc.property(fc.array(fc.nat(9)), (times) => {
        const heap = new EventHeap()
        const ran: Array<number> = []
        times.forEach((time, order) => heap.schedule(time, () => ran.push(order)))
        while (heap.size > 0) heap.pop()()
        const expected = times
          .map((time, order) => ({ time, order }))
          .toSorted((left, right) => left.time - right.time || left.order - right.order)
        assert.deepStrictEqual(
          ran,
          expected.map(({ order }) => order)
        )
      })
    )
  })

  it("accepts tasks that running tasks schedule", () => {
    const heap = new EventHeap()
    const ran: Array<string> = []
    heap.schedule(1, () => {
      ran.push("first")
      heap.schedule(1, () => ran.push("same time"))
      heap.schedule(0.5, () => ran.push("earlier"))
    })
    heap.schedule(2, () => ran.push("last"))
    const seen: Array<number> = []
    while (heap.size > 0) {
      seen.push(heap.nextMs)
      heap.pop()()
    }
    assert.deepStrictEqual(ran, ["first", "earlier", "same time", "last"])
    assert.deepStrictEqual(seen, [1, 0.5, 1, 2])
    assert.strictEqual(heap.nextMs, Infinity)
  })
})
