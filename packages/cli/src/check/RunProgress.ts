/** The progress of a simulated run. It is in shared memory, so that the command can read it while the thread is busy. */

const valuesBytes = 4 * Float64Array.BYTES_PER_ELEMENT
const namesMaxBytes = 256

export class RunProgress {
  readonly memory: SharedArrayBuffer
  private readonly values: Float64Array
  private readonly names: Buffer

  constructor(memory = new SharedArrayBuffer(valuesBytes + namesMaxBytes)) {
    this.memory = memory
    this.values = new Float64Array(memory, 0, 4)
    this.names = Buffer.from(memory, valuesBytes)
  }

  get simulatedMs(): number {
    return this.values[0]!
  }

  /** The number of events at the time when simulated time last advanced. */
  get eventCount(): number {
    return this.values[1]!
  }

  /** The number of items that the check has analyzed, which takes no simulated time. */
  get checkedCount(): number {
    return this.values[3]!
  }

  /** Stands still only while the program itself holds the thread. */
  readonly total = (): number => this.eventCount + this.checkedCount

  /** The threaded services whose native work the run is waiting for, or "". */
  get awaitedServices(): string {
    return this.names.toString().replaceAll("\0", "")
  }

  get hasUsedNativeCode(): boolean {
    return this.values[2] === 1
  }

  setAwaitedServices(names: string): void {
    this.values[2] = 1
    this.names.fill(0).write(names)
  }

  /** Starts the counts of a new seed. */
  reset(): void {
    this.update(0, 0)
    this.values[3] = 0
  }

  readonly countChecked = (): void => {
    this.values[3] = this.checkedCount + 1
  }

  readonly update = (simulatedMs: number, eventCount: number): void => {
    this.values[0] = simulatedMs
    this.values[1] = eventCount
  }
}
