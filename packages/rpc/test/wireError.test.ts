/** Errors on the wire, as earlier releases decode them. */
import { assert, it } from "@effect/vitest"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { binaryCodec } from "../src/wire/binaryCodec.ts"
import { WireError } from "../src/wire/wireError.ts"
import { DeadlineExceeded, NotAuthorized } from "../src/request/RpcError.ts"

class Released extends Schema.TaggedError<Released>()("DeadlineExceeded", {
  service: Schema.String,
  started: Schema.Boolean,
  idempotencyKey: Schema.optionalKey(Schema.String)
}) {}

it("[FN67] release 0.5.0 skips the conflicts of a DeadlineExceeded, and reads the rest", () => {
  const fields = { service: "Bill", started: true, idempotencyKey: "k" }
  const bytes = binaryCodec(WireError).encode(new DeadlineExceeded({ ...fields, conflicts: 6 }))
  const decoded = binaryCodec(Schema.Union([NotAuthorized, Released])).decode(bytes)
  assert.deepInclude(Result.getOrThrow(decoded), fields)
})
