import { it } from "@effect/vitest"
import { Schema } from "effect"
import { assertRefuses } from "../../harness/optionTables.ts"
import { ClusterDistri } from "../src/index.ts"

it.effect("[OP1] the layer refuses a mistake in its options", () =>
  assertRefuses(
    ClusterDistri.layer,
    [{ maxBytes: 1 }, `"bytesMax"?`],
    [{ retention: "7 days" }, `"keepFinished"?`],
    [{ keepFinished: 30 }, `at least "1 second"`],
    [{ shardLockExpiration: 5000 }, `"lease"?`],
    [{ sharding: { shardPerGroup: 8 } }, `"shardsPerGroup"?`]
  )
)

it.effect("[OP1] an offer refuses a mistake in its options", () =>
  assertRefuses(
    (options) => ClusterDistri.offer({ name: "mails", schema: Schema.String }, "hello", options),
    [{ priority: 1 }, `no option "priority"`],
    [{ delay: { mins: 5 } }, "must be a duration"]
  )
)
