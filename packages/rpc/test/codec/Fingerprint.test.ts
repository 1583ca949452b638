import { assert, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as Fingerprint from "../../src/service/Fingerprint.ts"
import * as Service from "../../src/service/Service.ts"

const of = (payload: Schema.Top) => Fingerprint.of(Service.make("Any", { payload }))

it("the fingerprint of a service never changes", () => {
  const Person = Schema.Struct({
    name: Schema.String.check(Schema.isMinLength(1)),
    kind: Schema.Literals(["a", 1, true]),
    born: Schema.optionalKey(Schema.Date)
  })
  assert.strictEqual(of(Person), "16645e3e025d05b5d2abb6cb")
  assert.strictEqual(of(Schema.BigInt), "f0cf725e025d05b5d2abb6cb")
})

it("literals of different types have different fingerprints, also bigints", () => {
  const literals = [1n, 2n, 1, "1", "1n", true]
  assert.strictEqual(new Set(literals.map((literal) => of(Schema.Literal(literal)))).size, 6)
})
