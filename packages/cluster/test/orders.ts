/** A workflow that shows what it has done, and the calls that steer it. */
import { Client, SteerRun } from "@distri/core"
import { Effect, Schema } from "effect"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"

export const Order = Workflow.make("Order", {
  payload: { id: Schema.String },
  success: Schema.Union([Schema.String, Schema.Void]),
  error: Schema.String,
  idempotencyKey: ({ id }) => id
})
export const Approval = DurableDeferred.make("approval", { success: Schema.String })

export const start = (id: string) => Order.execute({ id }, { discard: true })
export const approve = (id: string, value = "yes") =>
  Effect.flatMap(
    DurableDeferred.tokenFromPayload(Approval, { workflow: Order, payload: { id } }),
    (token) => DurableDeferred.succeed(Approval, { token, value })
  )
export const steer = (action: "cancel" | "retry" | "delete", id: string, workflow = "Order") =>
  Client.use(({ call }) => call(SteerRun, { workflow, id, action }))

/** `starts` has each start of an activity. One returns how many there have been with its name. */
export const makeSteps = () => {
  const starts: Array<string> = []
  const count = (name: string, work: Effect.Effect<void> = Effect.void) =>
    Activity.make({
      name,
      success: Schema.Int,
      execute: Effect.suspend(() => {
        starts.push(name)
        const times = starts.filter((each) => each === name).length
        return Effect.as(work, times)
      })
    })
  return { starts, count }
}
