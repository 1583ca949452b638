/**
 * The gateway of `distri dev`: a process of its own, so that it outlives every node (DA12).
 *
 * Each process listens on a free port, and the forwarder gives them one address. A new process takes over once
 * it listens, and the old one then drains.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { ProgramProcess } from "./ProgramProcess.ts"

interface Options {
  /** The path of the user's program. */
  readonly main: string
  readonly env: NodeJS.ProcessEnv
  readonly scope: Scope.Scope
  readonly log: (source: string, line: string) => void
}

const replacedGraceMs = 30_000

export class LocalGateway {
  /** Why the latest process did not start. */
  problem: string | undefined
  readonly #options: Options
  readonly #running = new Set<ProgramProcess>()
  /** Undefined at first, and after the serving process has died. */
  #latest: ProgramProcess | undefined
  #serving: { readonly process: ProgramProcess; readonly url: URL } | undefined

  constructor(options: Options) {
    this.#options = options
  }

  /** Where the serving process listens. */
  get url(): URL | undefined {
    return this.#serving?.url
  }

  get isServing(): boolean {
    return this.#serving !== undefined
  }

  isOutdated(): boolean {
    return this.#latest === undefined || this.#latest.changedFile() !== undefined
  }

  /** Whether the current program serves, and every earlier process has drained. */
  isCurrent(): boolean {
    const isLatestServing = this.isServing && this.#serving?.process === this.#latest
    return isLatestServing && this.#running.size === 1 && !this.isOutdated()
  }

  /** Starts a new process. Does not wait until it listens. */
  readonly restart: Effect.Effect<unknown> = Effect.suspend(() => {
    const { env, log, main, scope } = this.#options
    const own = { DISTRI_ROLE: "gateway", DISTRI_HTTP: "127.0.0.1:0", DISTRI_UNDER_DEV: "1" }
    const child = new ProgramProcess([main], { ...env, ...own }, (line) => log("gateway", line))
    this.#running.add(child)
    this.#latest = child
    this.problem = undefined
    const serve = Effect.flatMap(child.ready, (url) => this.#takeOver(child, url))
    return Effect.raceFirst(child.exited, Effect.andThen(serve, Effect.never)).pipe(
      Effect.map((status) => this.#onExit(child, status)),
      Effect.forkIn(scope)
    )
  })

  stop(graceMs: number): Effect.Effect<unknown> {
    return Effect.suspend(() => {
      this.#latest = this.#serving = undefined
      return this.#stopAllBut(undefined, graceMs)
    })
  }

  #takeOver(child: ProgramProcess, url: string) {
    if (child !== this.#latest) return child.stop(0)
    this.#serving = { process: child, url: new URL(url) }
    this.#options.log("dev", `the gateway is running, pid ${child.pid}`)
    return this.#stopAllBut(child, replacedGraceMs)
  }

  #stopAllBut(kept: ProgramProcess | undefined, graceMs: number) {
    const others = Array.from(this.#running).filter((each) => each !== kept)
    return Effect.forEach(others, (each) => each.stop(graceMs), { concurrency: "unbounded" })
  }

  #onExit(child: ProgramProcess, status: number | string) {
    const { log } = this.#options
    this.#running.delete(child)
    if (child === this.#serving?.process) {
      this.#serving = undefined
      if (child === this.#latest) this.#latest = undefined
      log("dev", `the gateway exited (${status})`)
    } else if (child === this.#latest) {
      const meanwhile = this.isServing ? " Until then the previous gateway serves." : ""
      const summary = `the gateway exited (${status}). It starts again when the program changes.${meanwhile}`
      this.problem = `${summary}\n\n${child.output}`
      log("dev", summary)
    }
  }
}
