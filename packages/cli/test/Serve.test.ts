/** `serve` in a process of its own. */
// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { join } from "node:path"
import * as FreePorts from "../../harness/FreePorts.ts"
import { newFolder } from "../../harness/newFolder.ts"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"

it.live("[OB15] serve answers for a node that starts, and then serves it", () =>
  Effect.gen(function* () {
    const [node, http] = yield* FreePorts.find(2)
    const { send } = yield* ProgramProcess.start({
      file: join(import.meta.dirname, "slowStart.ts"),
      args: [],
      environment: { DISTRI_NODES: node!, DISTRI_HTTP: http!, DISTRI_DATA: yield* newFolder }
    })
    const ask = (path: string, init?: RequestInit) =>
      Effect.tryPromise(() => fetch(`http://${http}${path}`, init))
    const untilOk = (path: string) =>
      Effect.retry(
        Effect.filterOrFail(ask(path), ({ ok }) => ok),
        Schedule.spaced("100 millis")
      )
    yield* untilOk("/health/live")
    const ready = yield* ask("/health/ready")
    assert.strictEqual(ready.status, 503)
    assert.include(yield* Effect.promise(() => ready.text()), "the node is starting")
    yield* send("go")
    yield* untilOk("/health/ready")
    assert.isTrue((yield* ask("/call/Ping", { method: "POST" })).ok)
  }).pipe(Effect.scoped)
)
