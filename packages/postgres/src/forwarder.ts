/**
 * Hands commands to the leader, so that one node gathers the groups and keeps its streak (PG82). Any node may commit,
 * so after a failure a node does that itself for a while.
 *
 * A wire format. The request has the schema, log id and era, and then for each command its owner as JSON and its bytes as
 * Base64. The reply has for each command `[index, result]` as JSON, or `declined`, or `unknown`.
 */
import { NodeRequests } from "@distri/features/node/NodeRequests"
import { CallFailed } from "@distri/log/protocol/RaftTransport"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import type { Result } from "@distri/store/command/Result"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Batcher from "./batcher.ts"
import type { Follower } from "./follower.ts"
import { bytesOf, groupMaxBytes, type Job, type Outcome, type Submit, unknown } from "./groups.ts"
import { fromText, toText } from "./sql/rows.ts"
import type { Server } from "./server/server.ts"

const topic = "postgres/commit"
/** After this, the leader may be frozen. */
const answerMs = 2000
const restMs = 3000
/** A body has room for 2 MiB, and a character takes up to three bytes. */
const [requestMaxBytes, replyMaxLength] = [groupMaxBytes / 2, groupMaxBytes / 2]

/** `leader`: undefined if there is none, or if it is this node. */
export const make = Effect.fnUntraced(function* (
  { log, schema }: Pick<Server, "log" | "schema">,
  { gaps, want }: Pick<Follower, "gaps" | "want">,
  submitHere: Submit,
  leader: () => string | undefined
) {
  const requests = Option.getOrUndefined(yield* Effect.serviceOption(NodeRequests))
  if (requests === undefined) return submitHere
  // A copy of the tables has the same log id.
  const place = () => `${schema} ${log} ${gaps.at(-1)?.version ?? 0}`
  yield* requests.serve(topic, ([theirs, ...body]) =>
    theirs === place() ? answer(submitHere, body) : Effect.fail(new CallFailed({ started: false }))
  )

  let restUntilMs = 0
  const target = () => (performance.now() < restUntilMs ? undefined : leader())
  const send = (jobs: ReadonlyArray<Job>) => {
    const node = target()
    if (node === undefined) return Effect.succeed(jobs.map(() => "declined"))
    const body = jobs.flatMap(({ data, owner = null }) => [
      JSON.stringify(owner),
      Buffer.from(data).toString("base64")
    ])
    return requests.call(node, topic, [place(), ...body]).pipe(
      Effect.timeout(answerMs),
      Effect.catch((error) =>
        Effect.succeed(
          jobs.map(() => (error._tag === "CallFailed" && !error.started ? "declined" : "unknown"))
        )
      )
    )
  }
  const calls = yield* Batcher.make(
    { concurrency: 4, weightMax: requestMaxBytes, stopped: undefined },
    send
  )

  const submit: Submit = (job) => {
    if (target() === undefined || job.data.length > requestMaxBytes) return submitHere(job)
    let [isWithdrawn, withdrawHere] = [false, undefined as (() => void) | undefined]
    const resume = (exit: Exit.Exit<string, unknown>) => {
      const reply = Exit.isSuccess(exit) ? exit.value : "unknown"
      if (reply.startsWith("[")) {
        const [index, result] = fromText<[LogIndex, Result]>(reply)
        want(index)
        return job.resume(Exit.succeed({ index, result }))
      }
      restUntilMs = performance.now() + restMs
      if (reply === "unknown") job.resume(unknown)
      else if (!isWithdrawn) withdrawHere = submitHere(job)
    }
    const withdraw = calls.submit({ input: job, weight: bytesOf(job), resume })
    return () => {
      isWithdrawn = true
      ;(withdrawHere ?? withdraw)()
    }
  }
  return submit
})

const answer = (submit: Submit, body: ReadonlyArray<string>) => {
  let length = 0
  const toReply = (outcome: Outcome) => {
    if (Exit.isFailure(outcome))
      return Option.exists(Exit.findErrorOption(outcome), ({ _tag }) => _tag !== "Ambiguous")
        ? "declined"
        : "unknown"
    const text = toText([outcome.value.index, outcome.value.result])
    return (length += text.length) > replyMaxLength ? "unknown" : text
  }
  const commit = ([owner, base64]: ReadonlyArray<string>) =>
    Effect.callback<string>((resume) => {
      const data = new Uint8Array(Buffer.from(base64!, "base64"))
      const decoded = CommandCodec.decode(data)
      if (decoded._tag !== "Known") return resume(Effect.succeed("declined"))
      return Effect.sync(
        submit({
          command: decoded.command,
          data,
          owner: JSON.parse(owner!) ?? undefined,
          resume: (outcome) => resume(Effect.succeed(toReply(outcome)))
        })
      )
    })
  return Effect.forEach(Arr.chunksOf(body, 2), commit, { concurrency: "unbounded" })
}
