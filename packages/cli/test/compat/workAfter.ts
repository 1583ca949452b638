import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Activity from "effect/workflow/Activity"
import * as Workflow from "effect/workflow/Workflow"

export { Fulfil } from "./workBefore.ts"

export const Refund = Workflow.make("Refund", {
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id
})

export const Charge = Activity.make({
  name: "Charge",
  success: Schema.String,
  execute: Effect.succeed("receipt")
})

export const Mails = {
  name: "mails",
  schema: Schema.Struct({ to: Schema.String, copy: Schema.optionalKey(Schema.String) })
}
