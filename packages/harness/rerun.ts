/** Reruns the simulated tests that have opted in to a real server: see `onPostgres` in `tags.ts`. */
import { globSync, readFileSync } from "node:fs"
import { assert, beforeEach, describe } from "vitest"
import { runner } from "./simulated.ts"

const packages = new URL("..", import.meta.url)

/** Matches the source of a file that uses the tag. */
const uses = {
  postgres: /import \{[^}]*\bon(Postgres|Engines)\b[^}]*\} from ".*\/tags\.ts"/,
  jetstream: /import \{[^}]*\bonEngines\b[^}]*\} from ".*\/tags\.ts"/
}

/** Loads each test file that uses `tag`, with `register` in place of `simulated`. Skips the tests without the tag. */
export const rerun = (tag: keyof typeof uses, register: typeof runner.register) => {
  runner.register = register
  const files = globSync("*/test/**/*.test.ts", { cwd: packages }).filter((file) =>
    uses[tag].test(readFileSync(new URL(file, packages), "utf8"))
  )
  assert.isNotEmpty(files, `no test has the tag ${tag}`)
  // The tests spend most of their time waiting.
  describe.concurrent(`on ${tag}`, async () => {
    beforeEach(({ skip, task }) => skip(!task.tags?.includes(tag)))
    for (const file of files.toSorted()) await import(new URL(file, packages).href)
  })
}
