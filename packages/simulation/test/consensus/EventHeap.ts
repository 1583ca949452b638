/**
 * The scheduled tasks of a Raft simulation, ordered by simulated time. Ties are broken by insertion order, so
 * the order is deterministic.
 */
import { TimerHeap } from "../../src/kernel/TimerHeap.ts"

export type Task = () => void

export class EventHeap {
  private readonly timers = new TimerHeap<undefined>()

  get size(): number {
    return this.timers.size
  }

  /** When the earliest task is due, or Infinity if the heap is empty. */
  get nextMs(): number {
    return this.timers.nextMs
  }

  schedule(atMs: number, task: Task): void {
    this.timers.add(atMs, undefined, task)
  }

  /** Removes and returns the earliest task. The heap must not be empty. */
  pop(): Task {
    return this.timers.pop().fire
  }
}
