/** What `distri dev`, its agent in a process, and `serve` in that process say to each other. */
import type { Site } from "@distri/gateway/site"

/**
 * - `load`: imports the program, while an earlier one may still run.
 * - `stop`: drains the running program.
 * - `start`: starts the loaded program. Once that runs, ends what the earlier one has left.
 * - `revert`: drops the loaded program, and starts the earlier one again.
 */
export type Command = "load" | "stop" | "start" | "revert"

/** The answer to a command. The first one comes unasked, once the program has compiled. */
export interface Reply {
  /** What is wrong with the program, and where. */
  readonly error?: string | undefined
  /** Why this process can take no other program. */
  readonly obstacle?: string | undefined
  /** Where the gateway listens. */
  readonly url?: string | undefined
  readonly site?: Site | undefined
  /** The folder of an `App`'s page. */
  readonly page?: string | undefined
  readonly memoryBytes?: number
}

export interface Message {
  /** A file to watch. A change of one that `isOwn` needs no new process. */
  readonly file?: string
  readonly version?: string
  readonly isOwn?: boolean
  /** The program imports `distri/serve`. */
  readonly serves?: boolean
  readonly reply?: Reply
}

/** What `serve` hands to the agent instead of running it. It can be started again after a stop. */
export interface Program {
  readonly page: string | undefined
  readonly start: () => Promise<Pick<Reply, "error" | "site" | "url">>
  readonly stop: () => Promise<void>
}

/** The argument of `servePage.ts`. */
export interface PageTask {
  readonly folder: string
  /** Keep the page built, and serve nothing. */
  readonly builds: boolean
  readonly hosts: ReadonlyArray<string>
  /** The folder has the server's files too. */
  readonly isShared: boolean
}

/** `false` in this header means that a missing file is status 404, and not `index.html`. */
export const fallbackHeader = "distri-page-fallback"

const offerKey = Symbol.for("@distri/cli/dev/offer")

/** Where `serve` finds the agent. Global, because the command may come from another copy of Distri. */
export const agentSlot = {
  get: () => Reflect.get(globalThis, offerKey) as ((program: Program) => void) | undefined,
  set: (offer: (program: Program) => void) => void Reflect.set(globalThis, offerKey, offer)
}
