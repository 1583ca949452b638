/**
 * Keeps one node, or the gateway, on the newest program that starts (DA19, DA21).
 *
 * ```
 *   load the new program --> stop the old one --> start the new one
 *          | fails                                       | fails
 *   the old one goes on                        the old one starts again
 * ```
 *
 * The new program is loaded into the process of the old one if that can take it, and else into a new process. There
 * is no way back to a program that only the end of its process stops.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import type { Command } from "./messages.ts"
import { type Answer, ProgramProcess } from "./ProgramProcess.ts"

interface Options {
  readonly name: string
  /** The path of the user's program. */
  readonly main: string
  readonly env: NodeJS.ProcessEnv
  readonly scope: Scope.Scope
  readonly log: (source: string, line: string) => void
  /** Called if the process ends by itself, after its program has started. */
  readonly onExit: (status: number | string) => void
  /** By how much reloads may grow a process before it is replaced. */
  readonly growthMaxBytes?: number
}

/** A program that has not started. */
export interface Rejection {
  /** For the terminal, which has the output of a process already. */
  readonly summary: string
  readonly text: string
  /** Knows the files of that program. */
  readonly process: Pick<ProgramProcess, "changedFile">
}

const drainMs = 30_000
/** After this long, a process that loads or starts may hang, and a further change may be the cure. */
const patienceMs = 20_000
const defaultGrowthMaxBytes = 100e6

export class Runner {
  /** The process of the program that was started last. It may have exited. */
  process: ProgramProcess | undefined
  /** Where its gateway listens. Undefined while requests have to wait. */
  url: URL | undefined
  site: Answer["site"]
  /** The folder of its page, if it names one. */
  page: string | undefined
  /** Why the latest update has failed. */
  rejection: Rejection | undefined
  /** Whether the latest process has imported `distri/serve`. */
  serves = false
  /** Whether a process has compiled the program, or has failed to. Until then `serves` says nothing. */
  hasCompiled = false
  readonly #options: Options
  readonly #processes = new Set<ProgramProcess>()
  #fiber: Fiber.Fiber<unknown> | undefined
  #update: { isOverdue: boolean; process?: ProgramProcess } | undefined
  /** Whether `process` is alive, and its program stopped. */
  #isStopped = false
  #firstMemoryBytes = 0
  /** The successor of a process that has grown. */
  #spare: { readonly process: ProgramProcess; isLoaded: boolean } | undefined
  #blockedPorts: ReadonlyArray<number> = []
  #toldObstacle: string | undefined

  constructor(options: Options) {
    this.#options = options
  }

  get isUpdating(): boolean {
    return this.#update !== undefined
  }

  /** A file that has changed since the latest update. One that is under way may finish first. */
  changedFile(): string | undefined {
    if (this.#update)
      return this.#update.isOverdue ? this.#update.process?.changedFile() : undefined
    return (this.rejection?.process ?? this.process)?.changedFile()
  }

  /** Whether an update is due although no file has changed: the first, or one that frees memory. */
  get isDue(): boolean {
    if (this.isUpdating || this.rejection) return false
    return this.process === undefined || this.#spare?.isLoaded === true
  }

  /** Begins an update, in place of one that hangs. `around` adds to its fiber. */
  update(
    around: (update: Effect.Effect<void>) => Effect.Effect<unknown> = (update) => update
  ): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      if (this.isUpdating) yield* this.stop(0)
      else if (this.#fiber) yield* Fiber.interrupt(this.#fiber)
      const update = (this.#update = { isOverdue: false as boolean })
      this.rejection = undefined
      const becomeOverdue = Effect.map(Effect.sleep(patienceMs), () => (update.isOverdue = true))
      const run = this.#reloadOrReplace.pipe(
        Effect.raceFirst(Effect.andThen(becomeOverdue, Effect.never)),
        Effect.ensuring(Effect.sync(() => (this.#update = undefined)))
      )
      this.#fiber = yield* Effect.forkIn(around(run), this.#options.scope)
    })
  }

  /** Cuts the connections to `ports`, also those of later processes, until the next call. */
  blockPorts(ports: ReadonlyArray<number>): void {
    this.#blockedPorts = ports
    for (const process of this.#processes) process.blockPorts(ports)
  }

  /** Ends all its processes. */
  stop(graceMs: number): Effect.Effect<unknown> {
    return Effect.gen({ self: this }, function* () {
      if (this.#fiber) yield* Fiber.interrupt(this.#fiber)
      this.process = this.url = this.#spare = this.#update = undefined
      const all = Array.from(this.#processes)
      yield* Effect.forEach(all, (each) => each.stop(graceMs), { concurrency: "unbounded" })
    })
  }

  readonly #reloadOrReplace: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    const old = this.process
    const isWarm = !this.#spare?.isLoaded && old?.canReload() === true
    if (isWarm && (yield* this.#reload(old))) return
    if (old?.obstacle !== this.#toldObstacle && old?.obstacle !== undefined)
      this.#options.log("dev", `changes require a process restart, because ${old.obstacle}`)
    this.#toldObstacle = old?.obstacle
    yield* this.#replace(old)
  })

  /** Returns false if it takes a new process after all. */
  #reload(process: ProgramProcess): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function* () {
      this.#update!.process = process
      const loaded = yield* askWithin(process, "load", patienceMs)
      if (loaded.error !== undefined) return yield* Effect.as(this.#reject(process, loaded), true)
      if (process.canReload()) yield* this.#stopProgram(process)
      if (!process.canReload()) return false
      yield* this.#start(process, loaded)
      return true
    })
  }

  #replace(old: ProgramProcess | undefined): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      const spare = this.#spare
      this.#spare = undefined
      const isSpareFit = spare?.isLoaded === true && spare.process.canReload()
      if (spare && !isSpareFit) yield* spare.process.stop(0)
      const next = isSpareFit ? spare.process : yield* this.#spawn()
      this.#update!.process = next
      const compiled = isSpareFit ? {} : yield* next.answer
      this.serves = next.serves
      this.hasCompiled = true
      if (hasFailed(compiled)) return yield* this.#reject(next, compiled)
      // What the old program has outside its layers, such as a port, the new one may need on its import.
      if (old && (!old.serves || !next.serves || old.obstacle)) yield* this.#end(old)
      const loaded = yield* next.ask("load")
      if (hasFailed(loaded)) return yield* this.#reject(next, loaded)
      if (!next.serves) return void (this.process = next)
      if (old?.isAlive) yield* this.#stopProgram(old)
      yield* this.#start(next, loaded)
    })
  }

  #start(next: ProgramProcess, { page }: Answer): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      const started = yield* next.ask("start")
      if (hasFailed(started)) return yield* this.#reject(next, started)
      const old = this.process
      this.process = next
      this.page = page
      this.#serveAt(started)
      const { growthMaxBytes = defaultGrowthMaxBytes, scope } = this.#options
      if (old !== next) {
        this.#firstMemoryBytes = started.memoryBytes!
        yield* old?.stop(0) ?? Effect.void
      } else if (started.memoryBytes! - this.#firstMemoryBytes > growthMaxBytes && !this.#spare)
        yield* Effect.forkIn(this.#prepareSpare, scope, { startImmediately: true })
    })
  }

  /** Saves go on in the grown process until its successor has loaded the packages. */
  readonly #prepareSpare = Effect.gen({ self: this }, function* () {
    const process = yield* this.#spawn()
    const spare = (this.#spare = { process, isLoaded: false as boolean })
    spare.isLoaded = !hasFailed(yield* process.answer) && !hasFailed(yield* process.ask("load"))
    if (spare.isLoaded) return
    if (this.#spare === spare) this.#spare = undefined
    yield* process.stop(0)
  })

  #reject(process: ProgramProcess, { error, status }: Answer): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      const { name } = this.#options
      const old = this.process
      if (process !== old) yield* process.stop(0)
      if (old?.isAlive && this.#isStopped) {
        const reverted = yield* old.ask("revert")
        if (hasFailed(reverted)) yield* this.#end(old)
        else this.#serveAt(reverted)
      }
      const outlook = old?.isAlive
        ? "The previous version is still running."
        : "It will restart when the program changes."
      const summary =
        error === undefined
          ? `${name} exited (${status}). ${outlook}`
          : `The program failed to start. ${outlook}\n\n${error}`
      const text = error === undefined ? `${summary}\n\n${process.output}` : summary
      this.rejection = { summary, text, process }
    })
  }

  #serveAt({ site, url }: Answer) {
    this.site = site
    this.#isStopped = false
    this.url = url === undefined ? undefined : new URL(url)
  }

  #stopProgram(process: ProgramProcess) {
    return Effect.suspend(() => {
      if (this.#isStopped) return Effect.void
      this.url = undefined
      this.#isStopped = true
      return Effect.asVoid(askWithin(process, "stop", drainMs))
    })
  }

  #end(process: ProgramProcess) {
    return Effect.suspend(() => {
      this.url = undefined
      // The program may listen for SIGTERM itself, and keep a process whose layers have ended.
      return process.stop(this.#isStopped ? 1000 : drainMs)
    })
  }

  #spawn() {
    return Effect.gen({ self: this }, function* () {
      const { env, log, main, name, onExit, scope } = this.#options
      const own = { ...env, DISTRI_HTTP: "127.0.0.1:0", DISTRI_UNDER_DEV: "1" }
      const process = new ProgramProcess([main], own, (line) => log(name, line), { isHost: true })
      this.#processes.add(process)
      process.blockPorts(this.#blockedPorts)
      const noteExit = Effect.map(process.exited, (status) => {
        this.#processes.delete(process)
        if (process !== this.process) return
        this.url = undefined
        if (!this.isUpdating) onExit(status)
      })
      yield* Effect.forkIn(noteExit, scope)
      return process
    }).pipe(Effect.uninterruptible)
  }
}

const hasFailed = ({ error, status }: Answer) => error !== undefined || status !== undefined

/** Kills a process that does not answer: its program may be in an endless loop. */
const askWithin = (process: ProgramProcess, command: Command, timeoutMs: number) =>
  Effect.timeoutOrElse(process.ask(command), {
    duration: timeoutMs,
    orElse: () => Effect.as(process.stop(0), {} as Answer)
  })
