/** Generates the module that holds the page's files. `pnpm fix` runs this test with `--update`. */
import { expect, it } from "@effect/vitest"
import { readdirSync, readFileSync } from "node:fs"
import { stripTypeScriptTypes } from "node:module"
import { extname, join } from "node:path"

it("the embedded page is up to date; if not, run pnpm fix", async () => {
  const assets = [
    ...filesIn("../static", /\.(html|css)$/).map(({ name, text }) => ({
      path: name === "index.html" ? "/" : `/${name}`,
      type: `text/${extname(name).slice(1)}`,
      text
    })),
    ...filesIn("../src/page", /\.ts$/).map(({ name, text }) => ({
      path: `/${name.replace(/\.ts$/, ".js")}`,
      type: "text/javascript",
      text: toJavaScript(text)
    }))
  ]
  const module = [
    "// Generated from `static` and `src/page` by `test/Assets.test.ts`. To update it, run `pnpm fix`.",
    'export const assets: ReadonlyArray<Record<"path" | "type" | "text", string>> = [',
    ...assets.map((asset) => `  ${JSON.stringify(asset)},`),
    "]\n"
  ]
  await expect(module.join("\n")).toMatchFileSnapshot("../src/routes/assets.generated.ts")
})

const filesIn = (relativeFolder: string, pattern: RegExp) => {
  const folder = join(import.meta.dirname, relativeFolder)
  return readdirSync(folder)
    .filter((name) => pattern.test(name))
    .toSorted()
    .map((name) => ({ name, text: readFileSync(join(folder, name), "utf8") }))
}

/** Keeps lines and columns, so that a stack trace in the browser matches the source. */
const toJavaScript = (source: string) =>
  stripTypeScriptTypes(source)
    .replaceAll(/(from "\.\/\w+)\.ts"/g, '$1.js"')
    .replaceAll(/ +$/gm, "")
