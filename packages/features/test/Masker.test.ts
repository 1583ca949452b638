import { assert, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import { isSecretName, Masker } from "../src/monitoring/failures/Masker.ts"

const Secret = Schema.Redacted(Schema.String)
const Card = Schema.Struct({ a: Secret })
class Wallet extends Schema.Class<Wallet>("Wallet")({ cards: Schema.Array(Card) }) {}
const Chain: Schema.Top = Schema.Struct({
  a: Secret,
  next: Schema.NullOr(Schema.suspend(() => Chain))
})

// A secret as short as "X" can be found only by its position.
it.each<[string, Schema.Top | undefined, unknown]>([
  ["a class", Wallet, { cards: [{ a: "X" }] }],
  ["a union", Schema.Union([Schema.Int, Card]), { a: "X" }],
  ["a record", Schema.Record(Schema.String, Schema.Tuple([Schema.Int, Secret])), { a: [1, "X"] }],
  ["an Option", Schema.Option(Secret), { _tag: "Some", value: "X" }],
  ["a recursive schema", Chain, { a: "X", next: { a: "X", next: null } }],
  ["JSON that does not decode", Chain, { a: "X", next: 1 }],
  ["RedactedFromValue", Schema.RedactedFromValue(Schema.String), "X"],
  ["a transformation", Schema.fromJsonString(Schema.toCodecJson(Card)), '{"a":"XXXX"}'],
  ["a copy", Card, { a: "XXXX", link: "/pay/XXXX" }],
  ["fields with telling names", undefined, { accessToken: "X", apiKeys: ["X"], tokens: 1200 }]
])("[WF93] masks only the secrets in %s", (_, schema, json) => {
  assert.equal(new Masker().json(json, schema), JSON.stringify(json).replaceAll(/X+/g, "***"))
})

it("[WF93] knows the usual names of secrets", () => {
  const secret = "tokens session sessionID recoveryCodes resetLink magic_url set-cookie".split(" ")
  const others = "zipCode link key sessionCount tokenizer inside".split(" ")
  assert.deepEqual([...secret, ...others].filter(isSecretName), secret)
})
