/**
 * Gives Vitest's tags to tests. `long` and `repeat` decide the stage of a test: see scripts/stages/stages.ts.
 *
 * `it` and `describe` take the option `{ tags: "long" }`. Fixtures such as `simulated` have no options, and
 * `it.effect` has them only after the body, where a reader would miss them. Wrap those:
 *
 *   long(simulated)("a restored copy deletes nothing", () => ...)
 */
import { TestRunner } from "vitest"

export type Tag = "long" | "repeat" | "postgres" | "jetstream"

/** Like `register`, but the tests that it registers get the tags. */
export const tagged = <Register extends (...args: never) => unknown>(
  tags: ReadonlyArray<Tag>,
  register: Register
): Register =>
  new Proxy(register, {
    apply: (target, self, args) => {
      const { tasks } = TestRunner.getCurrentSuite()
      const countBefore = tasks.length
      const result = Reflect.apply(target, self, args)
      for (const task of tasks.slice(countBefore)) {
        if (task.type !== "test")
          throw new Error('tag a suite with describe(name, { tags: "long" }, body)')
        task.tags = [...(task.tags ?? []), ...tags]
      }
      return result
    },
    get: (_, member) => {
      throw new Error(
        `.${String(member)} would lose the tags; write it inside, as in long(it.effect)`
      )
    }
  })

/** Marks a slow test, which runs in the second stage. */
export const long = <Register extends (...args: never) => unknown>(register: Register): Register =>
  tagged(["long"], register)

/**
 * Marks a simulated test that `pnpm check on-postgres` also runs on a real server, in real time.
 *
 * The test must pass at any speed. It awaits conditions instead of sleeping, sets no timeout that must not expire,
 * and asserts no batch count or rate. Assert those in a second test without the tag.
 */
export const onPostgres = <Register extends (...args: never) => unknown>(
  register: Register
): Register => tagged(["postgres"], register)

/** Like `onPostgres`, and `pnpm check jetstream` also runs the test. It must write at least twice. */
export const onEngines = <Register extends (...args: never) => unknown>(
  register: Register
): Register => tagged(["postgres", "jetstream"], register)

/**
 * The tags of a slow test that is one of several seeds. CI runs the first, and `pnpm test-release --all` the others
 * too. With `RUNS`, none is left out.
 */
export const tagsOfSeed = (index: number): Array<Tag> =>
  index === 0 || process.env["RUNS"] !== undefined ? ["long"] : ["long", "repeat"]
