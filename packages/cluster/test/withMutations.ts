/** One node with a runner, whose mutation and whose jobs run whatever a test gives them. */
import { Client, CloudNode, Collection, Mutation } from "@distri/core"
import { Cause, Effect, Layer, Logger, Schedule, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { ClusterDistri, Queue } from "../src/index.ts"
import { LeaseMs } from "../../harness/lease.ts"
import { Platform } from "./cloud.ts"

export class Customers extends Collection.make("customers", {
  document: Schema.Struct({ _id: Schema.String, email: Schema.String })
}) {}
export class Mails extends Queue.make("mails", Schema.String, {
  maxAttempts: 50,
  retrySchedule: Schedule.spaced("100 millis")
}) {}
class Run extends Mutation.make("Run", {
  payload: Schema.Int,
  success: Schema.Json,
  error: Schema.String
}) {}

export type Step = Effect.Effect<unknown, any, any>

export const start = Effect.fnUntraced(function* (
  job: (value: string) => Step,
  workers: Layer.Layer<never, never, any> = Layer.empty
) {
  const [logs, steps] = [[] as Array<string>, [] as Array<Step>]
  const logger = Logger.make(({ cause, message }) => logs.push(`${message} ${Cause.pretty(cause)}`))
  const handler = (at: number) => Effect.map(steps[at]!, (value) => value ?? null)
  const platform = Layer.succeedContext(yield* Layer.build(Platform))
  const node = yield* Layer.mergeAll(Mails.consume(job as never), workers).pipe(
    Layer.provideMerge(ClusterDistri.layer({ keepFinished: "1 day", lease: yield* LeaseMs })),
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(Run), { listen: "127.0.0.1:7400" })),
    Layer.provide(Run.toLayer(handler as never)),
    Layer.provide([platform, Logger.layer([logger])]),
    Layer.build
  )
  const onNode = Effect.provideContext(node)
  const mutate = (step: Step) => onNode(Client.use(({ call }) => call(Run, steps.push(step) - 1)))
  /** The node's own client may not call the services for operators. */
  const asOperator = Effect.provide(
    Layer.provide(Client.layer({ seeds: ["127.0.0.1:7400"], operator: true }), platform)
  )
  return { asOperator, log: () => logs.join("\n"), mutate, onNode }
})

export const until = (holds: () => boolean) => Effect.repeat(Effect.sleep(20), { until: holds })
