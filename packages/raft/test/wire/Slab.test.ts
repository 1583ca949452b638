import { assert, it } from "@effect/vitest"
import { Slab } from "../../src/wire/Slab.ts"

it("returns zero-filled arrays that never overlap", () => {
  const slab = new Slab()
  const arrays = Array.from({ length: 100 }, (_, at) => {
    const bytes = slab.allocate(at * 101)
    assert.lengthOf(bytes, at * 101)
    assert.isTrue(bytes.every((byte) => byte === 0))
    return bytes.fill(at)
  })
  for (const [at, bytes] of arrays.entries()) assert.isTrue(bytes.every((byte) => byte === at))
})
