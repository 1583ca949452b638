/** Runs the accessibility checker axe on a page. */
import { readFileSync } from "node:fs"
import type { Page } from "../../harness/chromium.ts"

/** Returns the violations of any severity. */
export const accessibilityViolations = async (page: Page): Promise<Array<string>> => {
  await page.evaluate(readFileSync(new URL(import.meta.resolve("axe-core/axe.min.js")), "utf8"))
  return page.evaluate(`axe.run({ resultTypes: ["violations"] }).then(({ violations }) =>
    violations.map(({ id, nodes }) => id + ": " + nodes[0].html))`)
}
