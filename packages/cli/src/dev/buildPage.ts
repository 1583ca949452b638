/**
 * A process of `distri dev`: builds the page in the folder of its argument with the project's own Vite, as
 * `vite build FOLDER` does, and again after each change.
 */
import { createRequire } from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"

interface Vite {
  readonly build: (config: object) => Promise<{
    readonly on: (name: "event", listener: (event: { readonly code: string }) => void) => void
  }>
}

const root = process.argv[2]!
const print = (line: string) => process.stdout.write(`${line}\n`)

const findVite = () => {
  try {
    return pathToFileURL(createRequire(join(root, "index.html")).resolve("vite")).href
  } catch {
    print(`the page is not built, because the project lacks Vite: npm install --save-dev vite`)
    return process.exit(1)
  }
}

const vite: Vite = await import(findVite())
const watcher = await vite.build({ root, logLevel: "error", build: { watch: {}, sourcemap: true } })
// Vite prints the errors itself.
watcher.on("event", ({ code }) => {
  if (code === "BUNDLE_END") print("built")
  if (code === "BUNDLE_END" || code === "ERROR") process.send!({ ready: code })
})
