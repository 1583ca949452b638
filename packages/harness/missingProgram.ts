/** Decides what happens to a test that needs a program which is not installed. */
import type { TestContext } from "@effect/vitest"

/**
 * Skips the test if `missing` is defined. If the environment variable `CI` is set, fails the test instead.
 *
 * `missing` names the program and how to install it. Call this first in a test, outside its effect.
 */
export const skipOrFail = ({ skip }: Pick<TestContext, "skip">, missing: string | undefined) => {
  if (missing === undefined) return
  if (process.env["CI"]) throw new Error(`CI is set, so this test must run. It ${missing}`)
  skip(missing)
}

/** The exit status of a check that did not fail, but could not run completely. Automake and Meson use it too. */
export const skippedStatus = 77
export const skippedPrefix = "skipped: "

/** For a check that is a script: reports what it leaves out, so that it does not count as passed. */
export const reportSkipped = (reason: string) => {
  process.stdout.write(`${skippedPrefix}${reason}\n`)
  process.exitCode ||= skippedStatus
}
