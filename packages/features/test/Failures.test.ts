/** The bounds and the masks of a node's failures. `packages/app/test/Failures.test.ts` shows that they arrive. */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import { describe, describeRefusal } from "../src/monitoring/failures/keeper.ts"
import { FailureLog, limits } from "../src/monitoring/failures/FailureLog.ts"
import { mask, valuesIn } from "../src/monitoring/failures/mask.ts"

const defect = { kind: "defect", atMs: 1, service: "Pay", message: "broken" }
const letters = (number: number) =>
  String(number).replaceAll(/\d/g, (digit) => "ghijklmnop"[+digit]!)

const referenceOf = (at: number) => at.toString(16).padStart(8, "0")

it("[DA31] folds repeats, and keeps their references findable", () => {
  const log = new FailureLog("a", 0)
  log.add({ ...defect, message: "rare", reference: "ffffffff" })
  for (let at = 0; at <= limits.references; at += 1)
    log.add({ ...defect, atMs: at, reference: referenceOf(at) })
  assert.deepEqual(
    log.list({}).map(({ count }) => count),
    [1, limits.references + 1]
  )
  assert.include(log.list({ search: referenceOf(1) })[0], { atMs: 1, reference: referenceOf(1) })
  assert.isEmpty(log.list({ search: referenceOf(0) }))
  assert.lengthOf(log.list({ search: "ffffffff" }), 1)
})

it("[DA31] lets no flood push out other failures", () => {
  const log = new FailureLog("a", 0)
  log.add({ ...defect, message: "rare" })
  log.add({ ...defect, user: "first", reference: "0000000a" })
  for (let at = 0; at < 1000; at += 1) {
    log.add({ ...defect, user: `u${at}` })
    log.add({ ...defect, message: `no order ${at}` })
    log.add({ ...defect, service: "Other", message: letters(at) })
    log.add({ ...defect, kind: "refusal", message: letters(at) })
  }
  assert.lengthOf(log.list({}), 2 * limits.perKind)
  assert.lengthOf(log.list({ search: "rare" }), 1)
  assert.include(log.list({ search: "0000000a" })[0], { user: "first", message: "broken" })
})

it("[DA31] bounds the bytes of an entry", () => {
  const log = new FailureLog("a", 0)
  const long = "€".repeat(100_000)
  log.add({ ...defect, message: long, stack: long, user: long, service: long })
  assert.isBelow(Buffer.byteLength(JSON.stringify(log.list({}))), 6000)
})

it("[DA34] gives what is new since a cursor, and everything after a restart", () => {
  const [log, restarted] = [new FailureLog("a", 0), new FailureLog("a", 5)]
  log.add(defect)
  const { cursor } = log
  assert.isEmpty(log.list({}, cursor))
  for (const each of [log, restarted]) each.add(defect)
  assert.equal(log.list({}, cursor)[0]!.count, 2)
  assert.equal(restarted.list({}, cursor)[0]!.count, 1)
})

it("[DA32] masks what looks like a secret, or like data", () => {
  for (const text of [
    "Authorization: Bearer hunter2",
    "sent bearer abc.hunter2",
    "sent Basic aGhunter2==",
    "Set-Cookie: a=1; sid=hunter2",
    "login password=hunter2 failed",
    `DB_PASSWORD: "my hunter2"`,
    "GET https://x.example/a?b=1&access_token=hunter2",
    "GET /callback?code=hunter2",
    "postgres://ada:p@hunter2@db/shop",
    "jwt eyJhbGciOi.hunter2.hunter2",
    "key sk_live_hunter2hunter2",
    `bad ${JSON.stringify({ a: { b: [`"}hunter2`] }, c: "hunter2" })}`,
    `bad ${JSON.stringify(JSON.stringify({ a: "hunter2" }))}`,
    `cut {"a":"hunter2`,
    `bad ["hunter2","hunter2"]`,
    "bad { note: 'hunter2' }",
    `Expected number, got "hunter2"`,
    `Unexpected token 'h', "hunter2" is not valid JSON`
  ])
    assert.notInclude(mask(text, []), "hunter2")
  assert.equal(mask("sent Bearer hunter2", ["Bearer"]), "sent *** ***")
  const plain = `Cannot read properties of undefined (reading 'id') at ["a"]["b"]; count { text: ? }`
  assert.equal(mask(plain, []), plain)
})

it("[DA32] masks the values of a payload, also if they are cut short or pose as a frame", () => {
  const note = "a long and private note\n    at hunter2"
  const payload = { notes: new Set([note]), pin: 4711 }
  assert.equal(mask(`${note.slice(0, 20)}... 4711`, valuesIn([payload])), "***... ***")
  const error = new Error("outer", { cause: new Error(note) })
  const { stack } = describe("defect", "", Cause.die(error), { payload })
  assert.match(stack!, /^Error: outer\n {4}at .*\nCaused by Error: \*\*\*\n {4}at /s)
  assert.notInclude(stack, "hunter2")
})

const messageOf = (issue: string) =>
  describeRefusal(new InvalidPayload({ service: "Pay", issue }), {})!.message

it("[DA32] keeps only the standard phrases of a payload that does not decode", () => {
  assert.equal(
    messageOf(`Expected number, got "hunter2"\n  at ["pin"]`),
    `InvalidPayload: Expected number at ["pin"]`
  )
  assert.equal(messageOf(`hunter2 is too weak\n  at ["new"]`), `InvalidPayload: at ["new"]`)
})
