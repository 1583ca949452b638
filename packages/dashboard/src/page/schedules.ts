/** The schedules of a queue. An opened one shows its payload, and can be paused, resumed or deleted. */
import type { JobSchedule } from "@distri/features/admin/services/Work"
import type { Json } from "../protocol/api.ts"
import { h } from "./dom.ts"
import { dateTime, number } from "./format.ts"
import { accordion, type Panel, table } from "./widgets.ts"
import { Actions, fields, gistCell, labelled, Listing, read, steer } from "./work.ts"

type Schedule = Json<JobSchedule>

const timingOf = ({ cron, everyMs, zone }: Schedule) =>
  everyMs === undefined ? `${cron} (${zone})` : `every ${number(everyMs / 1000)} s`

const problemOf = ({ isUnreadable, pausedBecause }: Schedule) => {
  const cause = isUnreadable ? "its payload does not match the schema" : pausedBecause
  return cause === undefined ? {} : { cause }
}

export class SchedulesPanel implements Panel {
  readonly #listing: Listing<{
    readonly schedules: ReadonlyArray<Schedule>
    readonly total: number
    readonly next?: string
  }>
  readonly #actions = new Actions(() => this.#listing.load())
  readonly #row = accordion((id) => ({ view: () => this.#scheduleView(id) }))

  constructor(queue: string) {
    this.#listing = new Listing((paging) => read("distri/ListSchedules", { queue, ...paging }))
  }

  view() {
    const rowOf = (schedule: Schedule) =>
      this.#row(schedule.id, undefined, [
        labelled("When", timingOf(schedule)),
        labelled("Next", schedule.nextAt ? dateTime(schedule.nextAt) : "paused"),
        labelled("Skipped", number(schedule.skipped)),
        gistCell({ ...schedule, ...problemOf(schedule) })
      ])
    return [
      ...this.#listing.view(({ schedules, total }) =>
        schedules.length === 0
          ? h("p", {}, "There are no schedules.")
          : h(
              "div",
              { class: "jobs schedules" },
              table(
                [`Schedule (${number(total)} in all)`, "When", "Next", "Skipped", "Payload"],
                schedules.flatMap(rowOf)
              )
            )
      ),
      this.#actions.outcome()
    ]
  }

  #scheduleView(id: string) {
    const { group, isPaused, lastAt, pausedBecause, payload, queue } =
      this.#listing.page!.schedules.find((each) => each.id === id)!
    return [
      fields({
        Payload: payload,
        Group: group,
        "Latest job": lastAt && dateTime(lastAt),
        "Paused because": pausedBecause
      }),
      this.#actions.buttons(
        `the schedule ${id}`,
        [isPaused ? "resume" : "pause", "delete"],
        (action) => steer("distri/SteerSchedule", { queue, id, action })
      )
    ]
  }
}
