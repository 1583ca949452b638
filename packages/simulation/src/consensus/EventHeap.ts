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
  private readonly sequenceNumbers: Array<number> = []
  private readonly tasks: Array<Task> = []
  private insertedCount = 0

  get size(): number {
    return this.tasks.length
  }

  /** When the earliest task is due, or Infinity if the heap is empty. */
  get nextMs(): number {
    return this.times[0] ?? Infinity
  }

  schedule(atMs: number, task: Task): void {
    const sequence = this.insertedCount++
    const { times, sequenceNumbers, tasks } = this
    let position = tasks.length
    times.push(atMs)
    sequenceNumbers.push(sequence)
    tasks.push(task)
    // A new task was inserted last and loses every tie, so only an earlier time moves it up.
    while (position > 0) {
      const parent = (position - 1) >> 1
      if (times[parent]! <= atMs) break
      times[position] = times[parent]!
      sequenceNumbers[position] = sequenceNumbers[parent]!
      tasks[position] = tasks[parent]!
      position = parent
    }
    times[position] = atMs
    sequenceNumbers[position] = sequence
    tasks[position] = task
  }

  /** Removes and returns the earliest task. The heap must not be empty. */
  pop(): Task {
    const earliest = this.tasks[0]!
    const lastTime = this.times.pop()!
    const lastSequence = this.sequenceNumbers.pop()!
    const lastTask = this.tasks.pop()!
    if (this.tasks.length > 0) this.siftDown(lastTime, lastSequence, lastTask)
    return earliest
  }

  /** Replaces the root with the given task, and moves that down to its place. */
  private siftDown(time: number, sequence: number, task: Task): void {
    const { times, sequenceNumbers, tasks } = this
    const size = tasks.length
    let position = 0
    for (let child = 1; child < size; child = 2 * position + 1) {
      const right = child + 1
      if (
        right < size &&
        isBefore(times[right]!, sequenceNumbers[right]!, times[child]!, sequenceNumbers[child]!)
      ) {
        child = right
      }
      if (isBefore(time, sequence, times[child]!, sequenceNumbers[child]!)) break
      times[position] = times[child]!
      sequenceNumbers[position] = sequenceNumbers[child]!
      tasks[position] = tasks[child]!
      position = child
    }
    times[position] = time
    sequenceNumbers[position] = sequence
    tasks[position] = task
  }
}

const isBefore = (
  time: number,
  sequence: number,
  otherTime: number,
  otherSequence: number
): boolean => time < otherTime || (time === otherTime && sequence < otherSequence)
