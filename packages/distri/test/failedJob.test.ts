import { ClusterDistri, Queue, UnrecoverableError } from "@distri/cluster"
import { CloudNode, type CloudNodeOptions, Mutation } from "@distri/core"
import { Sim } from "@distri/simulation"
import { checkSeed } from "@distri/simulation/app/check"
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

const appOf =
  (job: Effect.Effect<void, unknown>, onFailed?: () => Effect.Effect<void>) =>
  (options: CloudNodeOptions) =>
    Letters.consume(() => job, { onFailed }).pipe(
      Layer.provide(ClusterDistri.layer()),
      Layer.provideMerge(CloudNode.layer(RpcGroup.make(Send), options)),
      Layer.provide(Send.toLayer(() => Effect.asVoid(Letters.offer("hello"))))
    )

it.effect("[SIM66] a check shows the cause of a failed job, and names the option fetch", () =>
  Effect.gen(function* () {
    const { message } = yield* Effect.flip(
      Sim.check(appOf(Effect.tryPromise(askProvider)), {
        fetch: () => new Response(null, { status: 404 }),
        replay: { seed: 1, nodes: 1, steps: [{ call: "Send" }, { wait: "jobs" }] }
      })
    )
    assert.match(message, /^JobFailed: .*has answered 404\n +at askProvider .*fetch option/s)
    assert.notInclude(message, "node_modules")
  })
)

const refused = Effect.fail(new UnrecoverableError("refused"))

it.effect.each([
  ["passes a deliberate failure that is handled", refused, () => Effect.void, /^passed$/],
  ["reports one that is not", refused, undefined, /^JobFailed: .*the onFailed option/s],
  ["reports a failed onFailed", refused, () => Effect.die("typo"), /^JobFailed: onFailed.*typo/s],
  ["reports a bug despite onFailed", Effect.die("bug"), () => Effect.void, /^JobFailed: .*bug/s]
] as const)("[SIM30] a check %s", ([, job, onFailed, wanted]) =>
  Sim.check(appOf(job, onFailed), {
    replay: { seed: 1, nodes: 1, steps: [{ call: "Send" }, { wait: "jobs" }] }
  }).pipe(
    Effect.match({ onSuccess: () => "passed", onFailure: ({ message }) => message }),
    Effect.map((text) => assert.match(text, wanted))
  )
)

const isDown = () => new Response(null, { status: 503 })
const mishandle = () => askProvider().catch((error) => error.response.status)

it.effect.each([
  ["is a warning", askProvider, /^Warning: .*queue letters .*answered 503.*onFailed/s],
  ["fails the check if its handling has a bug", mishandle, /^a job .*TypeError/s]
] as const)("[SIM82] a job that gives up on an unavailable server %s", ([, job, wanted]) =>
  Effect.gen(function* () {
    const replay = { seed: 1, nodes: 1, steps: [{ call: "Send" }, { wait: "jobs" }] } as const
    const { finding, warnings = {} } = yield* checkSeed(
      appOf(Effect.promise(job)),
      { fetch: isDown, replay },
      1
    )
    assert.match(finding?.detail ?? Object.values(warnings).join(), wanted)
  })
)
