/**
 * Lets a process import the project's own modules again, while its packages stay loaded (DA19).
 *
 * Node.js keeps a module for good under its URL. So each import of the program is a *generation*, whose number
 * is the query of its modules' URLs. A module is the project's *own* if it has the same `package.json` as the
 * program, and only own modules lead to it. That leaves out the linked packages of a workspace.
 */
import { existsSync } from "node:fs"
import { createRequire, registerHooks } from "node:module"
import { dirname, join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { isModuleNamespaceObject } from "node:util/types"
import { versionOf } from "./fileVersion.ts"
import type { Message } from "./messages.ts"
import type { Sources } from "./threadSources.ts"

/** The generation that is compiled and never runs. The first that runs is 0, and has no query. */
const trial = -1
const query = /\?distri-load=(-?\d+)/
const servePath = /\/cli\/(src|dist)\/serve\.[jt]s$/
const requireCache = createRequire(import.meta.url).cache

export const withoutGenerations = (text: string) => text.replaceAll(new RegExp(query, "g"), "")

export class OwnModules {
  /** The generation that was imported last. */
  latest = 0
  /** The own modules of that generation. */
  sources: Sources = new Map()
  /** The own file that was read last. After a syntax error, it is the faulty one. */
  lastRead: string | undefined
  /** Whether the program imports `distri/serve` statically. */
  serves = false
  #isCompiling = true
  readonly #main: string | undefined
  readonly #send: (message: Message) => void
  readonly #own = new Set<string>()
  /** The other files, and own ones that a package has imported too. */
  readonly #fixed = new Set<string>()
  readonly #imported = new Set<string>()
  readonly #required = new Set<string>()
  readonly #reported = new Set<string>()
  readonly #packageByFolder = new Map<string, string | undefined>()

  /** `main` is the real path of the program. Without it no module is own, and files are only reported. */
  constructor(main: string | undefined, send: (message: Message) => void) {
    this.#main = main
    this.#send = send
    registerHooks({
      resolve: (specifier, context, next) => {
        const { conditions, parentURL } = context
        // Before resolving, so that a missing file is watched too.
        if (/^(\.|file:)/.test(specifier))
          this.#note(URL.parse(specifier, parentURL)?.href, parentURL)
        const resolved = next(specifier, context)
        if (this.#isCompiling && servePath.test(resolved.url))
          send({ serves: (this.serves = true) })
        const generation = this.#note(resolved.url, parentURL)
        if (generation === undefined) return resolved
        const isRequired = Array.from(conditions).includes("require")
        const files = isRequired ? this.#required : this.#imported
        files.add(fileURLToPath(resolved.url))
        return isRequired ? resolved : { ...resolved, url: inGeneration(resolved.url, generation) }
      },
      load: (url, context, next) => {
        if (query.test(url)) this.lastRead = fileURLToPath(url)
        const loaded = next(url, context)
        if (loaded.source && this.generationOf(url) === this.latest)
          this.sources.set(withoutGenerations(url), loaded.source)
        return loaded
      }
    })
  }

  /** Parses and links the program with all its imports, and runs none of them. */
  async compile(): Promise<void> {
    const imports = ["data:text/javascript,throw 'compiled'", this.#urlOfMain(trial)]
    const source = imports.map((url) => `import ${JSON.stringify(url)}`).join(";")
    await import(`data:text/javascript,${encodeURIComponent(source)}`).catch((thrown) => {
      if (thrown !== "compiled") throw thrown
    })
    this.#isCompiling = false
    this.#forgetCommonJs()
  }

  /** Runs the program's modules as the next generation. */
  async importAgain(): Promise<void> {
    this.#forgetCommonJs()
    this.sources = new Map()
    await import(this.#urlOfMain(++this.latest))
  }

  /** An own file that this process cannot import again together with the others. */
  findStuck(): string | undefined {
    // Node.js keeps a required ES module for good. And the second time, it takes CommonJS that an import has
    // looked into, for its exports, for a part of a circle.
    const isBoth = (file: string) =>
      isModuleNamespaceObject(requireCache[file]?.exports) ||
      requireCache[file]?.loaded === false ||
      this.#imported.has(file)
    return Array.from(this.#own).find(
      (file) => this.#fixed.has(file) || (this.#required.has(file) && isBoth(file))
    )
  }

  /** The generation of an own module, by its URL, or by its path if it is CommonJS. */
  generationOf(name: string | undefined): number | undefined {
    if (name === undefined) return undefined
    const isUrl = name.startsWith("file:")
    const file = isUrl ? fileURLToPath(name) : name
    if (!this.#own.has(file)) return undefined
    const written = query.exec(name)?.[1]
    if (written !== undefined) return Number(written)
    return isUrl && !this.#required.has(file) && !requireCache[file] ? 0 : this.latest
  }

  /** Reports a file that is no module. */
  watch(file: string): void {
    this.#send({ file, version: versionOf(file), isOwn: false })
  }

  /** Reports the file at `url`. Returns its generation if it is own. */
  #note(url: string | undefined, parentUrl: string | undefined): number | undefined {
    if (!url?.startsWith("file:") || url.includes("/node_modules/")) return undefined
    const file = fileURLToPath(url)
    const generation = this.#generationFor(file, url, parentUrl)
    if (generation === undefined) this.#fixed.add(file)
    else this.#own.add(file)
    const key = `${generation} ${file}`
    if (!this.#reported.has(key))
      this.#send({ file, version: versionOf(file), isOwn: !this.#fixed.has(file) })
    this.#reported.add(key)
    return generation
  }

  #generationFor(file: string, url: string, parentUrl: string | undefined) {
    if (this.#main === undefined) return undefined
    if (file === this.#main && !parentUrl?.startsWith("file:")) return generationIn(url)
    if (file === this.#main && parentUrl === import.meta.url) return generationIn(url)
    const isInProject = this.#packageOf(dirname(file)) === this.#packageOf(dirname(this.#main))
    return isInProject ? this.generationOf(parentUrl) : undefined
  }

  #packageOf(folder: string): string | undefined {
    if (this.#packageByFolder.has(folder)) return this.#packageByFolder.get(folder)
    const above = () => (dirname(folder) === folder ? undefined : this.#packageOf(dirname(folder)))
    const found = existsSync(join(folder, "package.json")) ? folder : above()
    this.#packageByFolder.set(folder, found)
    return found
  }

  #urlOfMain(generation: number) {
    return inGeneration(pathToFileURL(this.#main!).href, generation)
  }

  #forgetCommonJs() {
    for (const file of this.#own) delete requireCache[file]
  }
}

const generationIn = (url: string) => Number(query.exec(url)?.[1] ?? 0)

/** The program's own query, if it has written one, stays behind ours. */
const inGeneration = (url: string, generation: number) =>
  generation === 0 || query.test(url)
    ? url
    : url.replace(/\?|(?=#)|$/, (mark) => `?distri-load=${generation}${mark && "&"}`)
