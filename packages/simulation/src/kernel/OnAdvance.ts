/** Lets the caller of a run observe its progress, even while the run blocks the event loop. */
import * as Context from "effect/Context"

/** Called each time that simulated time advances, with the run's new time and its number of events so far. */
export const OnAdvance = Context.Reference<
  ((nowMs: number, eventCount: number) => void) | undefined
>("@distri/simulation/OnAdvance", { defaultValue: () => undefined })

/** Called with the names of threaded services when the run begins to wait for their native work, and then with "". */
export const OnNativeWait = Context.Reference<((names: string) => void) | undefined>(
  "@distri/simulation/OnNativeWait",
  { defaultValue: () => undefined }
)

/** Called for each item that a check has analyzed. That work takes no simulated time, and is not the program's. */
export const OnChecked = Context.Reference<(() => void) | undefined>(
  "@distri/simulation/OnChecked",
  { defaultValue: () => undefined }
)
