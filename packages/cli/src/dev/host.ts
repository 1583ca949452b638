/** Carries out the commands of `distri dev` inside a process: loads, stops and starts the program there. */
import { spawnSync } from "node:child_process"
import { flushCompileCache } from "node:module"
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises"
import { inspect } from "node:util"
import { Leftovers } from "./leftovers.ts"
import { agentSlot, type Command, type Program, type Reply } from "./messages.ts"
import { type OwnModules, withoutGenerations } from "./ownModules.ts"
import { shareSources, type Sources } from "./threadSources.ts"

interface Loaded {
  readonly program: Program
  readonly generation: number
  readonly sources: Sources
}

const startProgram = ({ program, sources }: Loaded) => {
  shareSources(sources)
  return program.start()
}

/** `at NAME (FILE:1:2)` or `at FILE:1:2`. The file may have brackets too. */
const frame = /^\s+at (?:.*? \((.+):\d+:\d+\)|(?:async )?(.+):\d+:\d+)(?: \{)?$/
const framesMax = 3
const rewriteMs = 200

/** For these the node's own cure is another data folder, which the user of `distri dev` has not chosen. */
const withCure = (error: string) => {
  if (/^DiskFailed: .* another process uses the folder/.test(error))
    return "Another distri dev is using this data folder. Use that instance, or choose another folder with --data."
  return /^ForeignFolder: .* belongs to the cloud /.test(error)
    ? `${error}\nTo rename the cloud and start empty, stop distri dev and delete the folder .distri.`
    : error
}

export class Host {
  readonly #modules: OwnModules
  readonly #leftovers: Leftovers
  /** The program that was started last, and the one that is to follow it. */
  #current: Loaded | undefined
  #next: Loaded | undefined
  /** Lets Node.js go on to the program. Undefined once it has. */
  #runMain: (() => void) | undefined

  constructor(modules: OwnModules, runMain: () => void) {
    this.#modules = modules
    this.#leftovers = new Leftovers(modules)
    this.#runMain = runMain
    const { prepareStackTrace } = Error
    if (prepareStackTrace)
      Error.prepareStackTrace = (error, sites) =>
        withoutGenerations(prepareStackTrace(error, sites))
  }

  compile(): Promise<Reply> {
    return this.#modules.compile().then(
      () => ({}),
      (error) => ({ error: this.#describe(error) })
    )
  }

  perform(command: Command): Promise<Reply> {
    if (command === "load") return this.#runMain ? this.#loadFirst() : this.#loadAgain()
    if (command === "stop") return this.#stop()
    if (command === "start") return this.#start()
    this.#dropNext()
    return startProgram(this.#current!)
  }

  /** Node.js runs the first generation itself, as its main module. */
  async #loadFirst(): Promise<Reply> {
    this.#runMain!()
    this.#runMain = undefined
    // The channel to the supervisor must not keep a finished program alive.
    process.channel!.unref()
    if (!this.#modules.serves) return {}
    this.#leftovers.isImporting = true
    const program = await new Promise<Program>(agentSlot.set)
    process.channel!.ref()
    // The rest of the module that has called `serve`.
    await nextTurn()
    this.#leftovers.isImporting = false
    this.#next = { program, generation: 0, sources: this.#modules.sources }
    return { page: program.page, obstacle: await this.#findObstacle() }
  }

  async #loadAgain(mayRetry = true): Promise<Reply> {
    this.#dropNext()
    const stuck = this.#findStuck()
    if (stuck !== undefined) return { obstacle: stuck }
    let program = undefined as Program | undefined
    const offered = new Promise<Program>(agentSlot.set).then((given) => (program = given))
    this.#leftovers.isImporting = true
    const imported = this.#modules.importAgain().catch((thrown) => this.#describe(thrown))
    // After `serve`, the program may wait for its own node.
    const error = await Promise.race([imported, offered.then(() => nextTurn(undefined))])
    this.#leftovers.isImporting = false
    const generation = this.#modules.latest
    const obstacle = this.#findStuck()
    if (obstacle || error || program === undefined) {
      this.#leftovers.end(generation)
      if (obstacle) return { obstacle }
      // An editor empties a file before it writes it.
      if (!error && mayRetry) return sleep(rewriteMs).then(() => this.#loadAgain(false))
      return error
        ? { error }
        : { obstacle: `the program did not call "serve" when it was imported` }
    }
    this.#next = { program, generation, sources: this.#modules.sources }
    return { page: program.page }
  }

  async #stop(): Promise<Reply> {
    await this.#current!.program.stop()
    await nextTurn()
    return { obstacle: await this.#findObstacle() }
  }

  async #start(): Promise<Reply> {
    const { error, site, url } = await startProgram(this.#next!)
    if (error !== undefined) return { error: withCure(this.#shorten(error)) }
    if (this.#current) this.#leftovers.end(this.#current.generation)
    // Node.js would write the cache at the exit, which a killed process does not reach.
    else setImmediate(flushCompileCache)
    this.#current = this.#next
    this.#next = undefined
    return { url, site, memoryBytes: process.memoryUsage.rss() }
  }

  #dropNext() {
    if (this.#next) this.#leftovers.end(this.#next.generation)
    this.#next = undefined
  }

  async #findObstacle() {
    const leftover = await this.#leftovers.find()
    return leftover ? `the program has ${leftover} outside its layers` : this.#findStuck()
  }

  #findStuck() {
    const file = this.#modules.findStuck()
    return file && `${file} is loaded by a package, or both by import and by require`
  }

  #describe(error: unknown): string {
    if (!(error instanceof Error)) return `the program threw ${inspect(error)}`
    const { lastRead } = this.#modules
    const text = this.#shorten(error.stack ?? String(error))
    // Node.js tells where JavaScript has a syntax error only if that ends a process.
    if (!/^SyntaxError: .*$/.test(text) || !lastRead?.endsWith("js")) return text
    const { stderr } = spawnSync(process.execPath, ["--check", lastRead], { encoding: "utf8" })
    return this.#shorten(stderr.replace(/^Node\.js v.*/m, "")) || text
  }

  /** Of the stack, keeps the first frames in own modules. */
  #shorten(text: string): string {
    let frames = 0
    const isKept = (line: string) => {
      if (!/^\s+at /.test(line)) return true
      const [, named, bare] = frame.exec(line) ?? []
      return this.#modules.generationOf(named ?? bare) !== undefined && frames++ < framesMax
    }
    return withoutGenerations(text).split("\n").filter(isKept).join("\n").trim()
  }
}
