/** Watches the counters through all faults. Each change must begin where the last one of its counter has ended. */
import { Client } from "@distri/core/Client"
import type { ChangeEvent } from "@distri/database/protocol/Documents"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import * as Hang from "../../../../harness/hang.ts"
import type { Findings } from "../Findings.ts"
import { Counters } from "./collections.ts"

export interface Options {
  readonly findings: Findings
  /** Whether the engine keeps the changes. Otherwise they may end with the nodes that have them. */
  readonly hasHistory: boolean
}

const lastKey = "last"
const catchUpMax = "30 seconds"

export const start = Effect.fnUntraced(function* ({ findings, hasHistory }: Options) {
  const counters = (yield* Client).collection(Counters)
  const counts = new Map<string, number>()
  let changes = 0

  const see = (event: ChangeEvent<{ readonly count: number }>) => {
    if (event.kind === "ready") return
    if (event.kind === "initial") return void counts.set(event.id, event.document.count)
    const { after, before, id, version } = event
    const known = counts.get(id)
    changes += 1
    if (before?.count !== known || (after !== undefined && after.count !== (known ?? 0) + 1))
      findings.add(
        "watch",
        `${id} was ${known}, and went from ${before?.count} to ${after?.count} at version ${version}`
      )
    if (after === undefined) counts.delete(id)
    else counts.set(id, after.count)
  }
  const watching = yield* counters.watch({ from: "start" }).pipe(
    Stream.runForEach((event) => Effect.sync(() => see(event))),
    Effect.catch(({ _tag, message }) => {
      const isAllowed = _tag === "CursorExpired" || (_tag === "ResumeExpired" && !hasHistory)
      if (!isAllowed) findings.add("watch", `the watch failed with ${_tag}: ${message}`)
      counts.clear()
      return Effect.sleep("1 second")
    }),
    Effect.forever,
    Effect.forkScoped
  )

  return {
    /** Call it when all writes have ended. Checks that the watch has them, and returns its number of changes. */
    finish: Effect.gen(function* () {
      yield* counters.update(lastKey, { set: { count: 1 } }, { upsert: true })
      yield* Effect.repeat(Effect.sleep(50), { until: () => counts.has(lastKey) })
      for (const { document } of yield* Stream.runCollect(counters.stream()))
        if (counts.get(document._id) !== document.count)
          findings.add(
            "watch",
            `${document._id} is ${document.count}, not ${counts.get(document._id)}`
          )
    }).pipe(
      Hang.timeout(catchUpMax),
      Effect.catch(({ _tag }) =>
        Effect.sync(() => findings.add("watch", `the watch has not caught up: ${_tag}`))
      ),
      Effect.andThen(Fiber.interrupt(watching)),
      Effect.map(() => changes)
    )
  }
})
