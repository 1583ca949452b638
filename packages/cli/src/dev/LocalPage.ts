/** The page of `distri dev`: keeps the project's Vite running in a process of its own (DA23). */
import * as Effect from "effect/Effect"
import { existsSync, statSync } from "node:fs"
import type { IncomingMessage } from "node:http"
import { extname, join } from "node:path"
import { versionOf } from "./fileVersion.ts"
import type { Page } from "./forwarder.ts"
import { ProgramProcess } from "./ProgramProcess.ts"

const script = join(import.meta.dirname, `servePage${extname(import.meta.url)}`)
const configFiles = ["js", "mjs", "cjs", "ts", "mts", "cts"].map((type) => `vite.config.${type}`)

export class LocalPage {
  /** Undefined unless Vite serves. */
  server: Page | undefined
  readonly #log: (line: string) => void
  #process: ProgramProcess | undefined
  #wish = ""

  constructor(log: (line: string) => void) {
    this.#log = log
  }

  /**
   * Serves the page in `folder`, if there is one. Starts Vite again only if that or its needs have changed, and then
   * returns once it has started or failed. With `builds`, Vite keeps the page built, and serves nothing.
   */
  use(folder: string | undefined, { builds = false } = {}): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      const hasPage = folder !== undefined && existsSync(join(folder, "index.html"))
      const needs = hasPage
        ? ["package.json", ...configFiles.map((name) => join(folder, name))]
        : []
      const wish = hasPage ? [folder, builds, ...needs.map(versionOf)].join() : ""
      if (wish === this.#wish) return
      yield* this.stop
      if (!hasPage) return void (this.#wish = wish)
      const args = builds ? [script, folder, "build"] : [script, folder]
      const env = { NODE_ENV: builds ? "production" : "development" }
      this.#process = new ProgramProcess(args, env, this.#log)
      const { page: outDir, url } = yield* this.#process.answer
      this.#wish = wish
      if (url === undefined || outDir === undefined) return
      const base = new URL(url).pathname
      this.server = {
        url: new URL(url),
        outDir,
        owns: (request) => isSource(folder, base, request)
      }
    })
  }

  /** Lets the next `use` start Vite again, if it has died while it served. */
  noteDeath(): void {
    if (this.server === undefined || this.#process!.isAlive) return
    this.server = undefined
    this.#wish = ""
  }

  readonly stop: Effect.Effect<unknown> = Effect.suspend(() => {
    this.server = undefined
    return this.#process?.stop(0) ?? Effect.void
  })
}

/** A build has no such paths, so a route like `/:name` must not take them. */
const isSource = (folder: string, base: string, { headers, url }: IncomingMessage) => {
  if (/^vite-(hmr|ping)$/.test(headers["sec-websocket-protocol"] ?? "")) return true
  if (!url!.startsWith(base)) return false
  const path = url!.slice(base.length).split("?", 1)[0]!
  if (/^(@(fs|id|vite)\/|@react-refresh$|node_modules\/)/.test(path)) return true
  const isCode = /^(script|style|worker)$/.test(String(headers["sec-fetch-dest"]))
  return isCode && existsSync(join(folder, path)) && statSync(join(folder, path)).isFile()
}
