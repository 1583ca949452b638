import { ClusterDistri, Queue } from "@distri/cluster"
import { CloudNode, type CloudNodeOptions, Mutation } from "@distri/core"
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

class Letters extends Queue.make("letters", Schema.String, { maxAttempts: 1 }) {}
class Send extends Mutation.make("Send") {}

const askProvider = async () => {
  // oxlint-disable-next-line eslint/no-restricted-globals -- the simulator answers it
  const { status } = await fetch("https://provider.test")
  if (status !== 200) throw new Error(`the provider has answered ${status}`)
}

const app = (options: CloudNodeOptions) =>
  Letters.consume(() => Effect.tryPromise(askProvider)).pipe(
    Layer.provide(ClusterDistri.layer()),
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(Send), options)),
    Layer.provide(Send.toLayer(() => Effect.asVoid(Letters.offer("hello"))))
  )

it.effect("[SIM66] a check shows the cause of a failed job, and names the option fetch", () =>
  Effect.gen(function* () {
    const { message } = yield* Effect.flip(
      Sim.check(app, {
        fetch: () => new Response(null, { status: 404 }),
        replay: { seed: 1, nodes: 1, steps: [{ call: "Send" }, { wait: "jobs" }] }
      })
    )
    assert.match(message, /^JobFailed: .*has answered 404\n +at askProvider .*option fetch/s)
    assert.notInclude(message, "node_modules")
  })
)
