/** The restarts of `distri dev`, with a small program in the place of a node. */
import { Address } from "@distri/core"
import type { ProcessState } from "@distri/dashboard/Supervisor"
import { assert, it } from "@effect/vitest"
import { Effect, Queue, Semaphore } from "effect"
import * as TestClock from "effect/testing/TestClock"
import * as fs from "node:fs"
import { join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import { LocalCloud } from "../src/dev/LocalCloud.ts"
import type { LocalGateway } from "../src/dev/LocalGateway.ts"
import { makeReloader } from "../src/dev/Reloader.ts"
import {
  describeHold,
  describeSlowStart,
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
  ["killed* running* running*", 0, false, /a is killed\. .* stays on b, c,.* Start beside a /],
  ["paused* cut* running", -1, false, /b is cut\. To go on, press Resume beside a and Reconnect/],
  ["running running* running*", 0, true, /a voter that is behind.* start distri dev again/],
  ["running running* running*", 0, false, /^nothing$/],
  ["running running* running*", 1, true, /^nothing$/],
  ["killed* starting running*", 0, true, /^nothing$/]
])("[DA15] of %s, with %i to spare, overdue: %s, says %s", (states, survives, isOverdue, says) => {
  const hold = describeHold(...situation(states, { voters: three, survives }, isOverdue))
  assert.match(hold ?? "nothing", says)
})

it.each([
  ["does not answer, and may lack a node", undefined, false, /at here\. If this lasts.*"serve"/],
  ["does not answer, and calls serve", undefined, true, /does not answer at here$/],
  ["knows no leader", {}, false, /waits for a leader; b is killed$/],
  ["knows the leader", { leader: "c" }, false, /catches up with the leader$/]
])("[DA15] says what a slow node waits for that %s", (_, known, serves, says) => {
  const report = known && { voters: three, survives: 0, ...known }
  const nodes = nodesOf("starting killed running")
  assert.match(describeSlowStart({ name: "a", address: "here" }, nodes, report, serves), says)
})

it.effect(
  "[DA13] [DA15] says once that a change is in effect, after the nodes and the gateway",
  () =>
    Effect.gen(function* () {
      const { gateway, linesAfter, nodes } = yield* reloadFakes
      const change = () => [...nodes, gateway].forEach((each) => (each.isOld = true))
      assert.isEmpty(yield* linesAfter(() => {}))
      nodes[0]!.state = "killed"
      const [hold, ...others] = yield* linesAfter(change)
      assert.include(hold, "press Start beside a")
      assert.isEmpty(others)
      assert.deepStrictEqual(
        yield* linesAfter(() => Object.assign(nodes[0]!, { state: "running", isOld: false })),
        ["restart b", "restart c", "restart gateway", "all nodes run the current main.ts"]
      )
      assert.deepStrictEqual(yield* linesAfter(() => (gateway.hasTakenOver = true)), [
        "the change is in effect on all nodes and the gateway"
      ])
    }).pipe(Effect.scoped)
)

it.live("[DA7] keeps the old program running until the new one compiles and starts @long", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    const write = (file: string, code: string) => {
      fs.writeFileSync(join(folder, "draft"), code)
      fs.renameSync(join(folder, "draft"), join(folder, file))
    }
    const lines = yield* Queue.unbounded<string>()
    const started: Array<string> = []
    const ready = Semaphore.makeUnsafe(0)
    const log = (source: string, line: string) => {
      Queue.offerUnsafe(lines, line)
      if (!line.startsWith("version")) return
      started.push(`${source} ${line}`)
      Effect.runSync(ready.release(1))
    }
    const main = join(folder, "main.mjs")
    const cloud = new LocalCloud({
      main,
      // Nothing listens or dials.
      addresses: ["127.0.0.1:1", "127.0.0.1:2"].map((text) => Address.Address.make(text)),
      dataFolder: folder,
      scope: yield* Effect.scope,
      awaitReady: () => ready.take(1),
      ask: () => Effect.succeed({ voters: ["node-1"], survives: 0 }),
      log
    })
    yield* Effect.addFinalizer(() => Effect.forEach(cloud.nodes, (node) => cloud.stop(node, 0)))
    const statesAfter = (text: string) =>
      Queue.take(lines).pipe(
        Effect.repeat({ until: (line) => line.includes(text) }),
        Effect.map(() => cloud.nodes.map(({ state }) => state).join(" "))
      )

    write(
      "main.mjs",
      `import version from "./new.mjs"; console.log("version " + version); setInterval(() => {}, 1000)`
    )
    yield* Effect.forkScoped(makeReloader(main, cloud, (line) => log("dev", line)).run)
    yield* statesAfter("Cannot find module")
    write("new.mjs", "export default 1")
    yield* statesAfter("all nodes run")
    write("new.mjs", "export default (")
    assert.strictEqual(yield* statesAfter("SyntaxError"), "running running")
    write("new.mjs", "export default undeclared")
    assert.strictEqual(yield* statesAfter("exited"), "failed running")
    assert.include(cloud.nodes[0]!.problem, "undeclared is not defined")
    write("new.mjs", "export default 2")
    yield* statesAfter("all nodes run")
    yield* statesAfter("the change is in effect")
    assert.deepStrictEqual(started.slice(2), ["node-1 version 2", "node-2 version 2"])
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
  const restart = (each: { name: string; isOld: boolean }) =>
    Effect.sync(() => {
      each.isOld = false
      lines.push(`restart ${each.name}`)
    })
  const nodes = nodesOf("running running running").map((node) =>
    Object.assign(node, { process: { changedFile: () => (node.isOld ? "app.ts" : undefined) } })
  )
  const cloud = { nodes, restart, ask: () => Effect.succeed({ voters: three, survives: 1 }) }
  const gateway = { name: "gateway", isOld: false, hasTakenOver: true }
  const reloader = makeReloader("main.ts", cloud as never, (line) => lines.push(line), {
    compiled: { process: { changedFile: () => undefined } as never, error: undefined },
    gateway: {
      isServing: true,
      isOutdated: () => gateway.isOld,
      isCurrent: () => gateway.hasTakenOver,
      restart: Effect.map(restart(gateway), () => (gateway.hasTakenOver = false))
    } satisfies Partial<LocalGateway> as never
  })
  yield* Effect.forkScoped(reloader.run)
  const linesAfter = (act: () => unknown) =>
    Effect.sync(act).pipe(
      Effect.andThen(TestClock.adjust("2 seconds")),
      Effect.map(() => lines.splice(0))
    )
  return { gateway, linesAfter, nodes }
})
