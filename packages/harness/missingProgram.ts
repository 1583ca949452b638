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
