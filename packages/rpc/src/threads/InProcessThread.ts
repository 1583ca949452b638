/** Marks the fibers of a thread that runs in process. The simulator gives it a clock, and awaits its native work. */
import * as Context from "effect/Context"

export interface InProcessThread {
  /** The names of its services, for error messages. */
  readonly names: string
  /** The simulated time that the thread has last read from a clock of the platform. */
  clockMs: number
}

export const InProcessThread = Context.Reference<InProcessThread | undefined>(
  "@distri/core/threads/InProcessThread",
  { defaultValue: () => undefined }
)

/** The simulator replaces `onStart`, so that only a run with threads pays for tracking native work. */
export const threadObserver = { onStart: (_thread: InProcessThread): void => {} }

/** Call this before any code of the thread runs. */
export const startInProcessThread = (names: string): InProcessThread => {
  const thread = { names, clockMs: -Infinity }
  threadObserver.onStart(thread)
  return thread
}
