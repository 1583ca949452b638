/** How a follower sends several entries to its leader. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as LogClient from "../src/raft/logClient.ts"
import { CallFailed } from "../src/protocol/RaftTransport.ts"
import { LogId } from "../src/protocol/ReplicatedLog.ts"
import { cluster, leaderOf, makeNetwork } from "../../harness/log/raftNodes.ts"
import { simulated } from "../../harness/simulated.ts"
import { append, bytes, commands } from "./commands.ts"

const entries = ["1", "2"].map((id) => ({ id, data: bytes(id) }))

simulated("[RL22] a follower forwards entries together, and each gets its own result", () =>
  Effect.gen(function* () {
    const { startAll } = yield* makeNetwork
    const nodes = yield* startAll(["a", "b", "c"])
    const leader = yield* leaderOf(nodes)
    const other = nodes.find((node) => node !== leader)!
    const last = yield* append(other, "0")
    const indexes = yield* other.log.appendAll!(entries, "5 seconds")!
    assert.deepStrictEqual(indexes as ReadonlyArray<unknown>, [last + 1, last + 2])
    assert.deepStrictEqual(yield* commands(leader), ["0", "1", "2"])
  })
)

simulated.each([
  ["Unavailable", { started: false, isNotOffered: true }],
  ["Ambiguous", { started: true }]
] as const)(
  "[RL9] [RL22] how the entries of a request without a reply end: %s",
  ([tag, fields]) => {
    const transport = { call: () => () => Effect.fail(new CallFailed(fields)) }
    const { appendAll } = LogClient.make(transport as never, cluster)
    return Effect.map(
      appendAll({ node: "a", log: LogId.make("log") }, entries, "1 second"),
      (all) =>
        assert.deepStrictEqual(
          all.map((each) => typeof each !== "number" && each._tag),
          [tag, tag]
        )
    )
  }
)
