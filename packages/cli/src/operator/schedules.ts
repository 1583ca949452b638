/** `distri queues schedules`: shows and steers the schedules of a queue. */
import { Client, ListSchedules, SteerSchedule } from "@distri/core"
import * as Command from "effect/cli/Command"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { argument, textFlag } from "../terminal/Flags.ts"
import { describe, report } from "../terminal/Output.ts"
import * as Operator from "./Operator.ts"
import * as render from "./render.ts"

const queueArgument = argument("QUEUE", "The name of the queue")

const list = Command.make(
  "list",
  {
    queue: queueArgument,
    group: textFlag("group", "GROUP", "Only the schedules of this group"),
    limit: Operator.limitFlag("schedules")
  },
  Effect.fnUntraced(function* ({ group, limit, queue }) {
    const query = { queue, ...(group !== undefined && { group }) }
    const [{ call }, nowMs] = [yield* Client, yield* Clock.currentTimeMillis]
    yield* Operator.reportList({
      what: "schedules",
      limit,
      total: Effect.map(call(ListSchedules, { ...query, limit: 1 }), ({ total }) => total),
      items: (count) =>
        Operator.paginate(count, (page) =>
          Effect.map(
            call(ListSchedules, { ...query, ...page }),
            ({ next, schedules }) => [schedules, next] as const
          )
        ),
      columns: (all) => render.scheduleColumns(all, nowMs)
    })
  }, Operator.explainErrors)
).pipe(
  describe(
    "Lists the schedules of a queue. SKIPPED counts the occurrences that have found the latest job still open",
    "distri queues schedules list reports"
  )
)

const steer = (action: "pause" | "resume" | "delete", description: string) =>
  Command.make(
    action,
    { queue: queueArgument, id: argument("ID", "The id of the schedule") },
    Effect.fnUntraced(function* ({ id, queue }) {
      const isChanged = yield* (yield* Client).call(SteerSchedule, { queue, id, action })
      const subject = `the schedule ${id} of ${queue}`
      const needless = action === "pause" ? "is already paused" : "is not paused"
      yield* report(
        { action, queue, id, isChanged },
        isChanged ? `${action}d ${subject}` : `${subject} ${needless}`
      )
    }, Operator.explainErrors)
  ).pipe(describe(description, `distri queues schedules ${action} reports team-7`))

export const schedules = Command.make("schedules").pipe(
  describe("Inspects and manages the schedules of a queue", "distri queues schedules list reports"),
  Command.withSubcommands([
    list,
    steer("pause", "Stops a schedule from adding jobs"),
    steer("resume", "Continues a paused schedule with its next occurrence"),
    steer("delete", "Deletes a schedule, and its latest job unless that runs or has ended")
  ])
)
