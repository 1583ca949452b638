/** The page of `distri dev`: keeps the project's Vite running in a process of its own (DA23). */
import * as Effect from "effect/Effect"
import { existsSync, realpathSync, statSync } from "node:fs"
import type { IncomingMessage } from "node:http"
import { basename, dirname, extname, join, relative, sep } from "node:path"
import { versionOf } from "./fileVersion.ts"
import { baseOf, type Page } from "./forwarder.ts"
import type { PageTask, Reply } from "./messages.ts"
import { manifests, ProgramProcess } from "./ProgramProcess.ts"

const script = join(import.meta.dirname, `servePage${extname(import.meta.url)}`)
const configFiles = ["js", "mjs", "cjs", "ts", "mts", "cts"].map((type) => `vite.config.${type}`)
const failed = "Vite failed to start. Fix the error, and reload the page."
/** For a request that has waited for a Vite that only builds, or is not needed any more. */
const notServed = "The page has changed. Reload it."

type Program = Pick<Reply, "page" | "site">

export class LocalPage {
  /** Undefined unless the page is Vite's to serve. It stays while Vite is down, or an old build would show. */
  server: Page | undefined
  readonly #main: string
  readonly #log: (line: string) => void
  #process: ProgramProcess | undefined
  #url: Page["url"]
  /** Where Vite would put a build, as it has said last. */
  #outDir: string | undefined
  #wish = ""
  #warning: string | undefined

  /** `main` is the path of the program. */
  constructor(main: string, log: (line: string) => void) {
    this.#main = realpathSync(main)
    this.#log = log
  }

  /**
   * Serves the program's page, if there is one. Starts Vite again only if it has died, or its task or its needs have
   * changed, and then returns once it has started or failed. With `builds`, Vite keeps the page built instead.
   */
  use({ page, site }: Program, { builds = false } = {}): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      const folder = page ?? join(dirname(this.#main), "page")
      if (!existsSync(join(folder, "index.html"))) return yield* this.stop
      const real = realPathOf(folder)
      const isShared = [this.#main, process.cwd() + sep].some((path) => path.startsWith(real + sep))
      const task = { folder, builds, hosts: site?.hosts ?? [], isShared }
      const needs = [...manifests, ...configFiles.map((name) => join(folder, name))]
      const wish = JSON.stringify([task, real, needs.map(versionOf)])
      const hasDied = this.#url instanceof URL && !this.#process!.isAlive
      if (wish !== this.#wish || hasDied) yield* this.#start(task, wish)
      const outDir = this.#matchFiles({ page, site }, folder)
      this.server = this.#url === notServed ? undefined : this.#serverOf(folder, outDir)
    })
  }

  readonly stop: Effect.Effect<void> = Effect.suspend(() => {
    this.server = undefined
    this.#url = notServed
    this.#wish = ""
    return Effect.asVoid(this.#process?.stop(0) ?? Effect.void)
  })

  #start(task: PageTask, wish: string): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      this.#url = undefined
      this.#wish = ""
      yield* this.#process?.stop(0) ?? Effect.void
      const env = { NODE_ENV: task.builds ? "production" : "development" }
      this.#process = new ProgramProcess([script, JSON.stringify(task)], env, this.#log)
      const { page: outDir, status = 0, url } = yield* this.#process.answer
      this.#wish = wish
      this.#outDir = outDir ?? this.#outDir
      if (status === 0) return void (this.#url = url === undefined ? notServed : new URL(url))
      this.#url = `${failed}\n\n${this.#process.output}`
      this.#log(failed)
    })
  }

  /** Returns the folder that Vite stands in for, as the gateway spells it. Warns if a build would not go there. */
  #matchFiles({ page, site }: Program, folder: string): string {
    const outDir = this.#outDir ?? join(folder, "dist")
    const files = site?.files ?? outDir
    const isSame = realPathOf(files) === realPathOf(outDir)
    const needsNoBuild = (realPathOf(folder) + sep).startsWith(realPathOf(files) + sep)
    const warning =
      isSame || needsNoBuild || this.#outDir === undefined
        ? undefined
        : `Vite builds the page into ${outDir}, but the gateway serves ${files}, so the page will be missing in production. Set Vite's build.outDir to "${relative(folder, files)}".`
    if (warning !== undefined && warning !== this.#warning) this.#log(warning)
    this.#warning = warning
    // If the program names no page, its files may be something else.
    return isSame || page !== undefined ? files : outDir
  }

  #serverOf(folder: string, outDir: string): Page {
    const current = () => this.#url
    return {
      outDir,
      get url() {
        return current()
      },
      owns: (request) => isSource(folder, baseOf(this.#url), request),
      retry: () => {
        if (typeof this.#url !== "string" || this.#url === notServed) return
        this.#url = undefined
        this.#wish = ""
      }
    }
  }
}

/** Also of a path whose end does not exist yet. */
const realPathOf = (path: string): string => {
  try {
    return realpathSync(path)
  } catch {
    return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path))
  }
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
