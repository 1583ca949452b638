/** The progress of a simulated run. It is in shared memory, so that the command can read it while the thread is busy. */
export class RunProgress {
  readonly memory: SharedArrayBuffer
  private readonly values: Float64Array

  constructor(memory = new SharedArrayBuffer(2 * Float64Array.BYTES_PER_ELEMENT)) {
    this.memory = memory
    this.values = new Float64Array(memory)
  }

  get simulatedMs(): number {
    return this.values[0]!
  }

  /** The number of events at the time when simulated time last advanced. */
  get eventCount(): number {
    return this.values[1]!
  }

  readonly update = (simulatedMs: number, eventCount: number): void => {
    this.values[0] = simulatedMs
    this.values[1] = eventCount
  }
}
