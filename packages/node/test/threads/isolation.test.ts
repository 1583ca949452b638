import { ThreadStats } from "@distri/core"
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import { fork, spawnSync } from "node:child_process"
import { once } from "node:events"
import { readFile } from "node:fs/promises"
import { text } from "node:stream/consumers"
import { memoryLimitBytes } from "../../src/process/processLimits.ts"
import { start } from "./unrulyNode.ts"

/** An orphan stays a zombie until the system's first process waits for it. */
const countRunning = (pids: ReadonlyArray<number>) =>
  spawnSync("ps", ["-o", "stat=", "-p", pids.join()], { encoding: "utf8" }).stdout.match(
    /^[^Z\n]/gm
  )?.length ?? 0

const awaitEnd = (pids: ReadonlyArray<number>) =>
  Effect.repeat(Effect.void, {
    until: () => countRunning(pids) === 0,
    schedule: Schedule.spaced(20)
  })

describe("real workers", { tags: "long" }, () => {
  for (const isolation of ["process", "thread"] as const)
    it.live(`[TH4] a ${isolation} takes no call while an abandoned promise still works`, () =>
      Effect.gen(function* () {
        const { act, grace, logged } = yield* start(isolation)
        const interrupt = (name: string) => Effect.raceFirst(act(name), logged("message=started"))
        let { worker } = yield* act("nothing")
        for (const abandon of [interrupt("endless"), act("ownTimeout")]) {
          const next = yield* Effect.andThen(abandon, act("nothing"))
          assert.equal(next.unfinished, 0)
          assert.notEqual(next.worker, worker)
          worker = next.worker
        }
        grace.isEndless = true
        for (const abandon of [interrupt("brief"), act("ownTimeoutBrief")])
          assert.deepEqual(yield* Effect.andThen(abandon, act("nothing")), {
            worker,
            unfinished: 0
          })
        grace.isEndless = false
        // A timeout that does not expire abandons nothing, even if the call opens an interval.
        assert.equal((yield* Effect.andThen(act("inTime"), act("nothing"))).worker, worker)
      })
    )

  it.live("[TH15] [TH5] native work does not delay the node's I/O, and its memory counts", () =>
    Effect.gen(function* () {
      const { act, logged } = yield* start("process")
      const read = Effect.promise(() => readFile(import.meta.filename, "utf8"))
      const first = yield* Effect.raceFirst(
        act("fillLibuv"),
        Effect.andThen(logged("message=started"), read)
      )
      assert.isString(first)
      const { message } = yield* Effect.flip(act("growNatively"))
      assert.include(message, "ran out of memory: its memoryLimit is 96 MiB")
    })
  )

  it.live("[TH5] an uncaught error after a call does not fail the next one", () =>
    Effect.gen(function* () {
      const { act, logged } = yield* start("process")
      const { worker } = yield* act("crashLater")
      assert.notEqual((yield* act("nothing")).worker, worker)
      assert.include(yield* logged("an idle thread"), "nobody catches this")
    })
  )

  it.live("[TH15] a thread in the node rejects addons and child processes", () =>
    Effect.gen(function* () {
      const { act, logged } = yield* start("thread")
      const refusals = {
        addon: "load the addon model.node",
        children: "start the process sleep",
        execFileSync: "start the process true",
        execSync: "start the process true",
        spawnSync: "start the process true"
      }
      for (const [action, what] of Object.entries(refusals)) {
        yield* Effect.flip(act(action))
        const line = yield* logged("OnThread failed")
        assert.include(line, `${what}; remove the option isolation`)
        assert.notInclude(line, "data:text/javascript")
      }
    })
  )

  it.live(
    "[TH16] [TH5] child processes end with an interrupted call, and with a crashed worker",
    () =>
      Effect.gen(function* () {
        const { act, pids } = yield* start("process")
        const { worker } = yield* act("fork")
        process.kill(parseInt(worker), "SIGTERM")
        assert.equal((yield* act("nothing")).worker, worker)

        const interrupted = yield* Effect.forkChild(act("children"))
        const first = yield* pids
        assert.equal(countRunning(first), 4)
        yield* Effect.andThen(Fiber.interrupt(interrupted), awaitEnd(first))

        const crashing = yield* Effect.forkChild(Effect.flip(act("childrenAndNativeLoop")))
        const second = yield* pids
        // As fatal as SIGSEGV, but without a core dump.
        process.kill(second[0]!, "SIGALRM")
        assert.include((yield* Fiber.join(crashing)).message, "its thread crashed with SIGALRM")
        yield* awaitEnd(second)
      })
  )

  it.live("[TH16] no worker outlives a node that is killed, and its output is complete", () =>
    Effect.gen(function* () {
      const node = yield* Effect.acquireRelease(
        Effect.sync(() =>
          fork(`${import.meta.dirname}/unrulyNode.ts`, {
            env: { ...process.env, PRINT: "1" },
            execArgv: [],
            silent: true
          })
        ),
        (child) => Effect.sync(() => child.kill("SIGKILL"))
      )
      const output = text(node.stdout!)
      const [pids] = yield* Effect.promise(() => once(node, "message"))
      assert.equal(countRunning(pids), 4)
      node.kill("SIGKILL")
      yield* awaitEnd(pids)
      assert.equal(yield* Effect.promise(() => output), "onetwo")
    })
  )

  it.live("[TH17] the default pool has only the threads that fit into the memory", () =>
    Effect.gen(function* () {
      const { client } = yield* start("process", 60_000)
      const [pool] = yield* client.call(ThreadStats, undefined, { timeout: "10 minutes" })
      assert.equal(pool!.threads, Math.floor(memoryLimitBytes() / 2 ** 29))
    })
  )
})
