/** A cloud that stays on Effect's engine until a test lets it switch, and a workflow that shows what it has done. */
import { Client, Database, ListRuns, SteerRun } from "@distri/core"
import { Effect, Schema } from "effect"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import { eventually } from "./cloud.ts"
import { makeCloud } from "./runners.ts"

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
export const list = (query: { limit?: number; cursor?: string; workflow?: string } = {}) =>
  Client.use(({ call }) => call(ListRuns, query))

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

export const documentsIn = (name: "requests" | "replies" | "runs" | "steps") =>
  Database.use(({ collections }) =>
    Effect.map(
      collections,
      (all) => all.find((each) => each.name === `distri--cluster-${name}`)?.documents ?? 0
    )
  )

export const untilMoved = eventually(
  Effect.all([documentsIn("requests"), documentsIn("replies")]),
  ([requests, replies]) => requests + replies === 0
)

/** Until `upgrade`, each node answers as it does while another runs 0.1.0. */
export const makeOldCloud = Effect.fnUntraced(function* (setup?: Parameters<typeof makeCloud>[0]) {
  const cloud = yield* makeCloud(setup)
  const databases = yield* Effect.forEach(cloud.runners, ({ run }) => run(Effect.service(Database)))
  const { enableLanguage } = databases[0]!.host!
  for (const { host } of databases)
    Object.assign(host!, { enableLanguage: () => Effect.succeed(["n9 has only language 3"]) })
  return { ...cloud, database: databases[0]!, upgrade: Effect.asVoid(enableLanguage(4)) }
})

/** Runs `hook` before each write that moves a run or a part of it. */
export const beforeImports = (
  { documents }: Database["Service"],
  hook: (text: string) => Effect.Effect<unknown>
) => {
  const { execute } = documents
  const hooked: typeof execute = (operation, ...rest) => {
    const text = JSON.stringify(operation)
    const isImport = text.includes("cluster-requests") && /cluster-(runs|steps)/.test(text)
    return Effect.andThen(isImport ? hook(text) : Effect.void, execute(operation, ...rest))
  }
  Object.assign(documents, { execute: hooked })
}
