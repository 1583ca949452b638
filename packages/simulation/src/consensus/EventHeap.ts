/**
 * The scheduled tasks of a Raft simulation, ordered by simulated time. Ties are broken by insertion order, so
 * the order is deterministic.
 *
 * The binary heap uses three parallel arrays, so that comparisons read only numbers.
 */
export type Task = () => void

export class EventHeap {
  private readonly times: Array<number> = []
  /** For each task: how many tasks were inserted before it. */
  private readonly orders: Array<number> = []
  private readonly tasks: Array<Task> = []
  private nextOrder = 0

  get size(): number {
    return this.tasks.length
  }

  /** When the next task is due; Infinity without one. */
  get nextMs(): number {
    return this.times[0] ?? Infinity
  }

  set(atMs: number, task: Task): void {
    const order = this.nextOrder++
    const { times, orders, tasks } = this
    let position = tasks.length
    times.push(atMs)
    orders.push(order)
    tasks.push(task)
    // A new task was inserted last and loses every tie, so only an earlier time moves it up.
    while (position > 0) {
      const parent = (position - 1) >> 1
      if (times[parent]! <= atMs) break
      times[position] = times[parent]!
      orders[position] = orders[parent]!
      tasks[position] = tasks[parent]!
      position = parent
    }
    times[position] = atMs
    orders[position] = order
    tasks[position] = task
  }

  /** Removes and returns the earliest task. The heap must not be empty. */
  take(): Task {
    const first = this.tasks[0]!
    const time = this.times.pop()!
    const order = this.orders.pop()!
    const task = this.tasks.pop()!
    if (this.tasks.length > 0) this.siftDown(time, order, task)
    return first
  }

  private siftDown(time: number, order: number, task: Task): void {
    const { times, orders, tasks } = this
    const size = tasks.length
    let position = 0
    for (let child = 1; child < size; child = 2 * position + 1) {
      const right = child + 1
      if (right < size && isBefore(times[right]!, orders[right]!, times[child]!, orders[child]!)) {
        child = right
      }
      if (isBefore(time, order, times[child]!, orders[child]!)) break
      times[position] = times[child]!
      orders[position] = orders[child]!
      tasks[position] = tasks[child]!
      position = child
    }
    times[position] = time
    orders[position] = order
    tasks[position] = task
  }
}

const isBefore = (time: number, order: number, otherTime: number, otherOrder: number): boolean =>
  time < otherTime || (time === otherTime && order < otherOrder)
