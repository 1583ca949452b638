/** Marks the fibers of a thread that runs in process, so that the simulator can give it a clock of its own. */
import * as Context from "effect/Context"

/** `clockMs` is the simulated time that the thread has last read from a clock of the platform. */
export const InProcessThread = Context.Reference<{ clockMs: number } | undefined>(
  "@distri/core/threads/InProcessThread",
  { defaultValue: () => undefined }
)
