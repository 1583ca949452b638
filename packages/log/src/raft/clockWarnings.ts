/** What a leader tells the operator when its `LogClock` finds a clock to be wrong. */
import * as Duration from "effect/Duration"
import type { Clocks } from "./pure/LogClock.ts"

export const clockWarnings = (warn: (message: string) => void) =>
  ({
    onJump: (aheadMs: number) =>
      warn(
        `the clock of this node has leapt ${format(aheadMs)} ahead; expiry in the database follows elapsed time instead. If the clock was wrong before and is now correct, restart this node`
      ),
    onDispute: (aheadMs: number) =>
      warn(
        `the clock of this node is ${format(aheadMs)} ${aheadMs > 0 ? "ahead of" : "behind"} that of another voter, and no majority confirms it; documents expire by the time that a majority has reached. Synchronize the clocks, for example with NTP`
      ),
    onBehind: (behindMs: number) =>
      warn(
        `the database's time is ${format(behindMs)} ahead of this node's clock, and stands still until the clock reaches it. If the clock is wrong, correct it. If it was wrong earlier, documents expire early; restore the cloud to a moment before that`
      )
  }) satisfies Partial<Clocks>

const format = (ms: number) => Duration.format(Duration.seconds(Math.round(Math.abs(ms) / 1000)))
