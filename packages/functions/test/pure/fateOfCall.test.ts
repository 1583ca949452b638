import { assert, it } from "@effect/vitest"
import { type Fate, fateOfCall } from "../../src/pure/fateOfCall.ts"

/** `W` stands for the write. */
const bodies: Record<Fate, ReadonlyArray<string>> = {
  dropped: [
    "W",
    "yield* other;W",
    "const a = yield* other(1)\nW",
    "const text = `a ${b} (`\nW",
    "count++\nW",
    "const isIt = /[(']/.test(a) // yield*\n/* return */ W",
    "if (a) return\nW",
    "if (a) return yield* new Full()\nW",
    "if (a) W",
    "if (a) {} else W",
    "for (const a of b) { W }",
    "switch (a) { case 1: W }",
    "a && W",
    "a instanceof B ? other() : W",
    "await W",
    "const id = await W",
    "await Promise.all([other(), W])",
    "void W",
    "asSystem(W)",
    "Me.as(user)(W)",
    "W.pipe(Effect.orDie)",
    "Effect.andThen(validate, W)",
    "const id = W\nreturn 1"
  ],
  returned: ["return W", "return asSystem(\nW\n)", "const save = () =>\n a ? other() : W"],
  kept: [
    "yield* W",
    "yield*\nW",
    "yield* (W)",
    "yield* asSystem(W)",
    "yield* Effect.andThen(validate, W)",
    "yield* Effect.when(\nW,\ncondition)",
    "yield* validate\n.pipe(Effect.andThen(W), Effect.ignore)",
    "yield* Effect.all([other(), W])",
    "yield* Effect.all({ a: W })",
    "yield* Effect.all({ a: other(), b: W })",
    "yield* a instanceof B ? other() : W",
    "yield* (a ? other() : W)",
    "yield* a.void ? other() : W",
    "yield* Option.getOrElse(a, constant(W))",
    "yield* retry<A, B>(W)",
    "const write = W\nif (a) yield* write",
    "const writes = [W]\nif (a) { yield* Effect.all(writes) }",
    "write = W",
    "writes.push(W)",
    "Effect.runFork(W)",
    "W.pipe(Effect.delay(1), Effect.runFork)"
  ]
}

it.each(Object.entries(bodies))("[FN48] knows an effect that is %s", (fate, examples) => {
  for (const body of examples) {
    const source = `function* handler() {\n${body.replace("W", "db(Notes).add({ a: 1 })")}\n}`
    const before = source.slice(0, source.indexOf("add(")).split("\n")
    assert.strictEqual(fateOfCall(source, before.length, before.at(-1)!.length + 1), fate, body)
  }
})

it("[FN48] keeps what it cannot find in the source", () =>
  assert.strictEqual(fateOfCall("{ write() }", 7, 1), "kept"))
