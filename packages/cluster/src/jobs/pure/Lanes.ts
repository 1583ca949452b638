/**
 * Orders the jobs of a queue by priority and group (WF97, WF98).
 *
 * A _lane_ is the jobs with one priority and one group. Its name is the priority's digit and the group's hash. The
 * lanes of a priority take turns in the order of their names, in a circle. The last lane that was served is stored, so
 * all nodes follow the same order, also after a restart.
 */
import { byText } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"

export const priorities = [1, 2, 3, 4, 5] as const
export const defaultPriority = 3

export const laneOf = (priority: number, group: string): string => `${priority}${group}`
export const priorityOf = (lane: string): number => Number(lane[0])
export const groupOf = (lane: string): string => lane.slice(1)

type Timer = readonly [atMs: number, lane: string]
const byTime = (one: Timer, other: Timer) => one[0] - other[0] || byText(one[1], other[1])

/** The lanes that may have a job to claim are _awake_. A claim looks at no others, however many there are. */
export class Lanes {
  /** Grows with each wake. */
  version = 0
  private readonly edit = Tree.makeEdit()
  /** With the version of their last wake. */
  private awake = Tree.empty<string, number>(byText)
  private readonly asleep = new Map<string, number>()
  private timers = Tree.empty<Timer, true>(byTime)

  wake(lane: string): void {
    const atMs = this.asleep.get(lane)
    if (atMs !== undefined) this.timers = Tree.remove(this.timers, [atMs, lane], this.edit)
    this.asleep.delete(lane)
    this.awake = Tree.set(this.awake, lane, ++this.version, this.edit)
  }

  wakeGroup(group: string): void {
    for (const priority of priorities) {
      const lane = laneOf(priority, group)
      if (this.asleep.has(lane) || Tree.get(this.awake, lane) !== undefined) this.wake(lane)
    }
  }

  wakeUntil(nowMs: number): void {
    while (this.nextWakeMs <= nowMs) this.wake(Tree.first(this.timers)![0][1])
  }

  get nextWakeMs(): number {
    return Tree.first(this.timers)?.[0][0] ?? Infinity
  }

  /** Has no effect if the lane was woken after `version`. Without `untilMs`, the lane is empty, and is forgotten. */
  rest(lane: string, version: number, untilMs?: number): void {
    if ((Tree.get(this.awake, lane) ?? Infinity) > version) return
    this.awake = Tree.remove(this.awake, lane, this.edit)
    if (untilMs === undefined) return
    this.asleep.set(lane, untilMs)
    if (untilMs < Infinity) this.timers = Tree.set(this.timers, [untilMs, lane], true, this.edit)
  }

  /** One circle of the lanes that are awake, which ends with the lane `last`. Lanes may change meanwhile. */
  *circle(priority: number, last = String(priority)): Generator<string, undefined> {
    yield* this.between(last, String(priority + 1))
    yield* this.between(String(priority), last)
  }

  private *between(after: string, last: string) {
    for (let lane = after; ;) {
      const next = Tree.after(this.awake, lane)?.[0]
      if (next === undefined || next > last) return
      yield (lane = next)
    }
  }
}

/** The first item of each list, then the second of each, and so on. */
export const inTurns = <A>(lists: ReadonlyArray<ReadonlyArray<A>>): ReadonlyArray<A> =>
  Array.from({ length: Math.max(0, ...lists.map(({ length }) => length)) }, (_, turn) =>
    lists.flatMap((list) => list.slice(turn, turn + 1))
  ).flat()
