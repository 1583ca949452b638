/** The restarts of `distri dev`, with nodes that have no processes. */
import type { ProcessState } from "@distri/dashboard/protocol/Supervisor"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as TestClock from "effect/testing/TestClock"
import { makeReloader } from "../src/dev/Reloader.ts"
import {
  describeHold,
  describeSlowStart,
  isGatewaysTurn,
  nextRestarts,
  type Report
} from "../src/dev/restartPolicy.ts"

/** A star marks a node that runs an outdated program. The nodes are a, b, c and so on. */
it.each([
  ["running running* running*", "abc", 1, "b"],
  ["starting running* running*", "abc", 1, ""],
  ["stopping running* running*", "abc", 1, ""],
  ["failed running* running*", "abc", 1, ""],
  ["failed* starting* running*", "abc", -1, "ab"],
  // The nodes have not noticed the fault yet.
  ["killed* running* running*", "abc", 1, ""],
  ["paused* running* running*", "abc", 1, ""],
  ["cut* running* running*", "abc", 1, ""],
  // The first node is ready, but does not vote yet.
  ["running running* running*", "abc", 0, ""],
  ["killed* paused* running*", "abc", -1, "c"],
  ["running*", "a", 0, "a"],
  ["running* running*", "a", 0, "a"],
  ["running* killed*", "a", 0, ""],
  ["killed* running*", "a", -1, "b"],
  ["killed* running* running* running* running*", "abc", 0, "d"],
  ["running* running* running* killed* cut*", "abc", 1, "a"],
  ["killed* running* running* running* running*", "abcde", 1, "b"],
  // An external engine has no voters among the nodes.
  ["killed* running* running*", "", 0, "b"]
])(
  "[DA7] of %s, with the voters %j and %i to spare, restarts %j",
  (states, voters, survives, is) => {
    const restarts = nextRestarts(...situation(states, { voters: voters.split(""), survives }))
    assert.strictEqual(restarts.map(({ name }) => name).join(""), is)
  }
)

it.each([
  ["running* running* running*", undefined, 1],
  ["running* running* running*", -1, 1],
  ["running* running* running*", 0, 0],
  ["killed* running* running*", undefined, 0],
  ["killed* running* running*", -1, 0]
])(
  "[DA7] of %s, with %s to spare, restarts none at first, and at last %i",
  (states, survives, n) => {
    const report = survives === undefined ? undefined : { voters: three, survives }
    assert.isEmpty(nextRestarts(...situation(states, report)))
    assert.lengthOf(nextRestarts(...situation(states, report, true)), n)
  }
)

it.each([
  [
    "killed* running* running*",
    0,
    false,
    /a is killed\. .* keeps running on b, c,.* Start beside a /
  ],
  [
    "paused* cut* running",
    -1,
    false,
    /b is cut\. To continue, click Resume beside a and Reconnect/
  ],
  ["running running* running*", 0, true, /a voter that is behind.* restart distri dev/],
  ["running running* running*", 0, false, /^nothing$/],
  ["running running* running*", 1, true, /^nothing$/],
  ["killed* starting running*", 0, true, /^nothing$/]
])("[DA15] of %s, with %i to spare, overdue: %s, says %s", (states, survives, isOverdue, says) => {
  const hold = describeHold(...situation(states, { voters: three, survives }, isOverdue))
  assert.match(hold ?? "nothing", says)
})

it.each([
  ["does not answer, and may lack a node", undefined, false, /at here\. If this persists.*"serve"/],
  ["does not answer, and calls serve", undefined, true, /does not answer at here$/],
  ["knows no leader", {}, false, /waiting for a leader; b is killed$/],
  ["knows the leader", { leader: "c" }, false, /catching up with the leader$/]
])("[DA15] says what a slow node waits for that %s", (_, known, serves, says) => {
  const report = known && { voters: three, survives: 0, ...known }
  const nodes = nodesOf("starting killed running")
  assert.match(describeSlowStart({ name: "a", address: "here" }, nodes, report, serves), says)
})

it.each([
  [true, "running killed", 0, true],
  [true, "running running", 1, false],
  [true, "running starting", 0, false],
  [true, "failed running", 0, false],
  [false, "failed starting", 2, true]
])("[DA13] serving: %s, nodes: %s, %i to restart: its turn is %s", (isServing, states, n, is) => {
  const nodes = nodesOf(states)
  assert.strictEqual(isGatewaysTurn({ isServing }, nodes, nodes.slice(0, n)), is)
})

it.effect(
  "[DA13] [DA15] says once that a change is in effect, after the nodes and the gateway",
  () =>
    Effect.gen(function* () {
      const { change, gateway, linesAfter, nodes } = yield* reloadFakes
      assert.isEmpty(yield* linesAfter(() => {}))
      nodes[0]!.state = "killed"
      const [changed, hold, ...others] = yield* linesAfter(change)
      assert.strictEqual(changed, "app.ts changed")
      assert.include(hold, "click Start beside a")
      assert.isEmpty(others)
      nodes[0]!.runner.isOld = false
      assert.deepStrictEqual(yield* linesAfter(() => (nodes[0]!.state = "running")), [
        "restart b",
        "restart c",
        "restart gateway"
      ])
      assert.deepStrictEqual(yield* linesAfter(() => (gateway.isUpdating = false)), [
        "the change is in effect on all nodes and the gateway"
      ])
    }).pipe(Effect.scoped)
)

it.effect("[DA7] a program that has failed on one node reaches no other, until it changes", () =>
  Effect.gen(function* () {
    const { change, linesAfter, nodes } = yield* reloadFakes
    nodes[0]!.runner.fails = true
    assert.deepStrictEqual(yield* linesAfter(change), ["app.ts changed", "restart a", "it failed"])
    nodes[0]!.runner.fails = false
    assert.includeMembers(yield* linesAfter(change), ["restart a", "restart b", "restart c"])
  }).pipe(Effect.scoped)
)

const three = ["a", "b", "c"]

const nodesOf = (states: string) =>
  states.split(" ").map((word, index) => ({
    name: "abcde"[index]!,
    state: word.replace("*", "") as ProcessState,
    isOld: word.endsWith("*")
  }))

/** The arguments of the policy, if every node gives the same report. */
const situation = (states: string, report: Report | undefined, isOverdue = false) => {
  const nodes = nodesOf(states)
  const byName = new Map(nodes.map(({ name }) => [name, report]))
  return [nodes, ({ isOld }: (typeof nodes)[number]) => isOld, { byName, isOverdue }] as const
}

/** Runs a reloader on three nodes and a gateway that have no processes, and restart in no time. */
const reloadFakes = Effect.gen(function* () {
  const lines: Array<string> = []
  const makeRunner = (name: string) => {
    const runner = {
      isOld: false,
      fails: false,
      isUpdating: false,
      url: "serves",
      rejection: undefined as { summary: string } | undefined,
      changedFile: () => (runner.isOld ? "app.ts" : undefined),
      update: () =>
        Effect.sync(() => {
          runner.isOld = false
          runner.isUpdating = name === "gateway"
          runner.rejection = runner.fails ? { summary: "it failed" } : undefined
          lines.push(`restart ${name}`)
        })
    }
    return runner
  }
  const nodes = nodesOf("running running running").map((node) =>
    Object.assign(node, { runner: makeRunner(node.name) })
  )
  const restart = ({ runner }: (typeof nodes)[number]) => runner.update()
  const cloud = { nodes, restart, ask: () => Effect.succeed({ voters: three, survives: 1 }) }
  const gateway = makeRunner("gateway")
  const reloader = makeReloader(cloud as never, (line) => lines.push(line), gateway as never)
  yield* Effect.forkScoped(reloader.run)
  const change = () => {
    for (const runner of [...nodes.map((node) => node.runner), gateway]) runner.isOld = true
  }
  const linesAfter = (act: () => unknown) =>
    Effect.sync(act).pipe(
      Effect.andThen(TestClock.adjust("2 seconds")),
      Effect.map(() => lines.splice(0))
    )
  return { change, gateway, linesAfter, nodes }
})
