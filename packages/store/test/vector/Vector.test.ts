import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { assemble } from "../../kernel/build.ts"
import { dimensionsMax } from "../../src/command/Limits.ts"
import * as Kernel from "../../src/vector/Kernel.ts"
import { base64 } from "../../src/vector/products.generated.ts"
import { quantize, squareOf } from "../../src/vector/Vector.ts"
import { runs } from "../query/model.ts"

it("[VE1] the largest magnitude becomes 127, at any scale", () => {
  for (const scale of [5e-324, 1e-30, 1, 4e307]) {
    const stored = quantize([4, -4, 1, 0, -3].map((value) => value * scale)) as Uint8Array
    assert.deepStrictEqual(Array.from(new Int8Array(stored)), [127, -127, 32, 0, -95])
  }
})

it.each([
  [[], /1 to 4096 dimensions/],
  [Array(4097).fill(1), /has 4097/],
  [[1, NaN], /dimension 1/],
  [[-Infinity], /dimension 0/],
  [[1, 2, "3"], /dimension 2/],
  [[0, -0], /only zeros/]
])("[VE1] numbers without a direction are no vector, case %#", (numbers, reason) => {
  assert.match(quantize(numbers) as string, reason)
})

it("[VE2] the kernel's binary is the assembled source", async () => {
  assert.strictEqual(base64, await assemble())
})

const scoresBy = (scoreRows: typeof Kernel.scoreRows, vector: Uint8Array, rows: Uint8Array) => {
  const scores = new Float64Array(rows.length / vector.length)
  scoreRows({ vector, square: squareOf(vector) }, rows, scores)
  return Array.from(scores)
}

it("[VE2] WebAssembly and JavaScript compute identical scores", () => {
  const inWebAssembly = Kernel.inWebAssembly()!
  const dimensions = fc.oneof(fc.integer({ min: 1, max: 50 }), fc.constantFrom(384, dimensionsMax))
  const counts = fc.constantFrom(0, 1, 2, 32, 45, 1030)
  const property = fc.property(dimensions, counts, fc.nat(), (length, count, seed) => {
    let state = seed + 1
    const bytes = (size: number) =>
      new Uint8Array(size).map(() => (state = (state * 48_271) % 0x7fff_ffff) >> 8)
    const [vector, rows] = [
      bytes(length),
      bytes(length * Math.min(count, length > 50 ? 500 : count))
    ]
    assert.deepStrictEqual(
      scoresBy(inWebAssembly, vector, rows),
      scoresBy(Kernel.inJavaScript, vector, rows)
    )
  })
  fc.assert(property, { seed: 1, numRuns: runs(30) })
})

const filled = (byte: number) => new Uint8Array(dimensionsMax).fill(byte)

it("[VE2] no sum overflows, and a score is from -1 to 1", () => {
  const rows = Uint8Array.from([...filled(128), ...filled(127)])
  for (const scoreRows of [Kernel.inWebAssembly()!, Kernel.inJavaScript])
    assert.deepStrictEqual(scoresBy(scoreRows, filled(128), rows), [1, -1])
})
