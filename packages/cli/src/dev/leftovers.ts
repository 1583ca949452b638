/**
 * Keeps what a program has started outside its layers from outliving it in a warm process (DA20).
 *
 * The timers and the listeners of `process` that own modules have added are ended with their generation. Whatever
 * else still runs, such as a server or a package's timer, is only noticed: then the process has to go.
 */
import { syncBuiltinESMExports } from "node:module"
import timers from "node:timers"
import type { OwnModules } from "./ownModules.ts"

/** Those of `process.getActiveResourcesInfo` that can run the program's code later. */
const nameByResource: Readonly<Record<string, string>> = {
  FSEventWrap: "a file watcher",
  GetAddrInfoReqWrap: "a connection",
  MessagePort: "a thread",
  ProcessWrap: "a child process",
  StatWatcher: "a file watcher",
  TCPServerWrap: "a server",
  TCPSocketWrap: "a connection",
  Timeout: "a timer",
  UDPWrap: "a socket"
}

/** What closes takes a moment to go. */
const [looksMax, lookMs] = [25, 20]

const { setInterval, setTimeout } = timers

/** Node.js has no public way to ask whether a timer has fired or was cleared. */
const isPending = (timer: NodeJS.Timeout) => !Reflect.get(timer, "_destroyed")

export class Leftovers {
  /** Set while the top level of the program's modules runs. */
  isImporting = false
  readonly #modules: OwnModules
  readonly #timers = new Map<NodeJS.Timeout, number>()
  readonly #listeners = new Map<readonly [string, () => void], number>()
  readonly #ended = new Set<number>()
  /** What a package has started for a module's top level. */
  #indirect: string | undefined

  constructor(modules: OwnModules) {
    this.#modules = modules
    globalThis.setTimeout = timers.setTimeout = this.#tracking(setTimeout, undefined)
    globalThis.setInterval = timers.setInterval = this.#tracking(setInterval, "a timer")
    syncBuiltinESMExports()
    process.on("newListener", (event: string, listener: () => void) => {
      const generation = this.#callingGeneration("a listener")
      if (generation !== undefined) this.#listeners.set([event, listener], generation)
    })
  }

  end(generation: number): void {
    this.#ended.add(generation)
    for (const [timer, owner] of this.#timers) if (owner === generation) clearTimeout(timer)
    for (const [entry, owner] of this.#listeners)
      if (owner === generation && this.#listeners.delete(entry)) process.off(...entry)
  }

  /** Names something that runs and that `end` cannot end. Call it while no program is started. */
  async find(): Promise<string | undefined> {
    for (let looks = 0; looks < looksMax && this.#findActive(); looks++)
      await new Promise((resolve) => setTimeout(() => setImmediate(resolve), lookMs))
    return this.#findActive() ?? this.#indirect
  }

  #findActive() {
    let ownTimers = Array.from(this.#timers.keys()).filter(
      (timer) => isPending(timer) && timer.hasRef()
    ).length
    return process
      .getActiveResourcesInfo()
      .filter((kind) => kind !== "Timeout" || ownTimers-- <= 0)
      .map((kind) => nameByResource[kind])
      .find(Boolean)
  }

  #tracking<F extends (...args: never) => NodeJS.Timeout>(start: F, name: string | undefined): F {
    let sweepAt = 100
    return new Proxy(start, {
      apply: (_, self, args) => {
        const timer: NodeJS.Timeout = Reflect.apply(start, self, args)
        const generation = this.#callingGeneration(name)
        if (generation === undefined) return timer
        if (this.#ended.has(generation)) clearTimeout(timer)
        if (this.#timers.set(timer, generation).size < sweepAt) return timer
        for (const each of this.#timers.keys()) if (!isPending(each)) this.#timers.delete(each)
        sweepAt = 100 + 2 * this.#timers.size
        return timer
      }
    })
  }

  /** The generation of the caller, if that is an own module. Notes `name` if a package calls for one. */
  #callingGeneration(name: string | undefined) {
    const generations = callers().map((file) => this.#modules.generationOf(file))
    const isForOwn = generations[0] === undefined && generations.some((each) => each !== undefined)
    if (isForOwn && this.isImporting) this.#indirect ??= name
    return generations[0]
  }
}

/** The files on the stack, the nearest first, without this one and those of Node.js. */
const callers = (): ReadonlyArray<string> => {
  const { prepareStackTrace, stackTraceLimit } = Error
  Error.prepareStackTrace = (_, sites) => sites.map((site) => site.getFileName())
  Error.stackTraceLimit = 12
  const files = new Error().stack as unknown as ReadonlyArray<string | null>
  Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  return files.filter(
    (file): file is string => !!file && file !== import.meta.url && !file.startsWith("node:")
  )
}
