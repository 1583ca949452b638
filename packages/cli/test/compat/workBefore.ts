import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Activity from "effect/workflow/Activity"
import * as Workflow from "effect/workflow/Workflow"

export const Fulfil = Workflow.make("Fulfil", {
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id
})

export const Charge = Activity.make({ name: "Charge", execute: Effect.void })

export const Mails = { name: "mails", schema: Schema.Struct({ to: Schema.String }) }
