import { assert, expect, it } from "@effect/vitest"
import { join, relative } from "node:path"
import { load, requireOwnCopy } from "../../src/check/project.ts"
import { folderWith, projectWith } from "./projects.ts"

const app = "export const app = () => {}\n"
const made = `{ "~distri/App": true, node: () => {} }`
const options = "export const options = { seeds: [3] }\n"

it.each<[path: string, files: Record<string, string>, loaded: string, hasOptions: boolean]>([
  [".", { "app.ts": app + options }, "app.ts", false],
  [".", { "app.ts": app, "check.ts": options }, "check.ts app.ts", true],
  [".", { "app.ts": "throw 1", "check.ts": app + options }, "check.ts", true],
  [".", { "src/app.js": app, "check.mts": options }, "check.mts src/app.js", true],
  [".", { "app.ts": `export const app = ${made}`, "check.ts": options }, "check.ts app.ts", true],
  [".", { "app.ts": `export default ${made}`, "check.ts": options }, "check.ts app.ts", true],
  ["node.ts", { "node.ts": `export default ${made}` }, "node.ts", false],
  ["node.ts", { "node.ts": `${app}export const port = 1` }, "node.ts", false],
  ["deep.ts", { "app.ts": app, "deep.ts": options }, "deep.ts app.ts", true]
])("[SIM26] finds the program in %s of %j", async (path, files, loaded, hasOptions) => {
  const folder = folderWith(files)
  const project = await load(join(folder, path))
  assert.strictEqual(project.files.map((file) => relative(folder, file)).join(" "), loaded)
  assert.deepEqual<unknown>(project.options, hasOptions ? { seeds: [3] } : {})
})

it.each<[files: Record<string, string>, says: RegExp]>([
  [{}, /has no app.ts and no check.ts.*specify the module/],
  [{ "app.ts": "\nthrow new Error('no key')" }, /cannot be imported: Error: no key\nat .*app.ts:2/],
  [{ "app.ts": "export const App = () => {}" }, /exports App, but no "app"; write: export const/],
  [{ "app.ts": "export const app = {}" }, /"app" of .*app.ts is not an App/],
  [{ "check.ts": options }, /check.ts exports options, but no "app"/],
  [{ "check.ts": `${app}export const option = {}` }, /exports app, option, but no "options"/],
  [{ "app.ts": app, "check.ts": "export default {}" }, /exports default, but no "options"/],
  [{ "app.ts": app, "check.ts": "export const options = () => {}" }, /is not an object/]
])("[SIM26] refuses %j", (files, says) => expect(load(folderWith(files))).rejects.toThrow(says))

it("[SIM29] refuses a project that has another copy of Effect than the command", () => {
  requireOwnCopy(join(projectWith({}), "app.ts"))
  const other = folderWith({ "node_modules/effect/index.js": "" })
  assert.throws(() => requireOwnCopy(join(other, "app.ts")), /different Distri installation/)
})
