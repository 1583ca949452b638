/** Keeps the last events of a run as text for the report, and the errors that its programs logged. */
import * as Cause from "effect/Cause"
import * as Logger from "effect/Logger"
import type { SimKernel } from "../kernel/SimKernel.ts"

const recentEventsMax = 50

export class Journal {
  /** Messages logged at level Error or Fatal. */
  readonly errors: Array<string> = []
  private readonly kernel: SimKernel
  private readonly ringBuffer: Array<string> = []
  private eventCount = 0

  constructor(kernel: SimKernel) {
    this.kernel = kernel
  }

  /** Oldest first. */
  get recentEvents(): ReadonlyArray<string> {
    const first = Math.max(0, this.eventCount - recentEventsMax)
    return Array.from(
      { length: this.eventCount - first },
      (_, offset) => this.ringBuffer[(first + offset) % recentEventsMax]!
    )
  }

  /**
   * Records an event. `description` goes into the hash by which runs are compared (SIM1), so rewording an
   * event changes the hash of every run that has it.
   */
  add(machine: string, description: string): void {
    this.kernel.hash.mixText(description)
    this.addUnhashed(machine, description)
  }

  /** The logger of one process. Log lines are not hashed, because stack traces contain local file paths. */
  logger(machine: string): Logger.Logger<unknown, void> {
    return Logger.make(({ logLevel, message, cause }) => {
      const parts = Array.isArray(message) ? message : [message]
      const causeText = cause.reasons.length === 0 ? "" : `\n${Cause.pretty(cause)}`
      const text = `${logLevel}: ${parts.map(formatValue).join(" ")}${causeText}`
      if (logLevel === "Error" || logLevel === "Fatal") this.errors.push(`${machine} logs ${text}`)
      this.addUnhashed(machine, `logs ${text}`)
    })
  }

  private addUnhashed(machine: string, description: string): void {
    const time = this.kernel.nowMs.toFixed(3).padStart(10)
    this.ringBuffer[this.eventCount++ % recentEventsMax] =
      `${time}  ${machine.padEnd(5)} ${description}`
  }
}

/** Formats any value for the journal, including values that JSON cannot represent. */
export const formatValue = (value: unknown): string => {
  if (typeof value === "string") return value
  if (value instanceof Error && value.message !== "") return `${value.name}: ${value.message}`
  try {
    return JSON.stringify(value) ?? String(value)
  } catch {
    return String(value)
  }
}
