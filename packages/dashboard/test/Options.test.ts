import { it } from "@effect/vitest"
import { assertRefuses } from "../../harness/optionTables.ts"
import { Dashboard } from "../src/Dashboard.ts"

it.effect("[OP1] a dashboard refuses a mistake in its options", () =>
  assertRefuses(
    Dashboard.layer,
    [{ password: "secret" }, `"token"?`],
    [{ allowCalls: "false" }, "must be true or false"]
  )
)
