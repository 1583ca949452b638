import { BatchRefused, CollectionFull } from "@distri/store/command/Refusal"
import { assert, it } from "@effect/vitest"
import { resolveUnknownOutcome } from "../../src/calls/call.ts"

const reason = new CollectionFull({ collection: "notes", what: "documents", max: 1 })

it.each([reason, new BatchRefused({ position: 0, reason })])(
  "[FN70] $_tag does not hide an earlier attempt that may commit",
  (error) => {
    const unknown = { _tag: "UnknownOutcome" } as never
    assert.strictEqual(resolveUnknownOutcome("Execute", unknown, error), unknown)
    assert.strictEqual(resolveUnknownOutcome("Execute", undefined, error), error)
  }
)
