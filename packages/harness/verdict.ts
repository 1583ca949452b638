/** What the programs that check a `ProgramCloud` print, and how they end. */
import * as Cause from "effect/Cause"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as DistriNode from "../node/src/DistriNode.ts"

export const say = (line: string): Effect.Effect<void> =>
  Effect.suspend(() => Console.log(`${process.uptime().toFixed(1).padStart(7)} s  ${line}`))

export const whole = (number: number): string => Math.round(number).toLocaleString("en")

/** Runs a check that returns what it has shown. The exit status is 1 if it fails. */
export const runCheck = <E>(check: Effect.Effect<string, E>): void =>
  check.pipe(
    Effect.flatMap((shown) => Console.log(`passed: ${shown}`)),
    Effect.catchCause((cause) => {
      process.exitCode = 1
      return Console.log(`FAILED: ${Cause.pretty(cause)}`)
    }),
    DistriNode.runMain
  )
