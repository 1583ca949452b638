/** Sends the requests of `fetch` to a function of the test, with delays and failures from the seed (SIM17). */
import type * as Context from "effect/Context"
import { Random } from "../../random/Random.ts"
import { currentThread } from "./threadCode.ts"
import type { SimProcess } from "../SimProcess.ts"
import { callingContext } from "./microtasks.ts"
import { replace } from "./replace.ts"

export type Respond = (request: Request) => Response | Promise<Response>

/** `body` is as the program has given it, and `context` that of the fiber which has caused the request. */
export type OnFetch = (
  request: Request,
  body: unknown,
  context: Context.Context<never> | undefined
) => void

export type OnResponse = (response: Response, context: Context.Context<never> | undefined) => void

/** The share of requests that are lost, and of responses. */
const lossRatio = 0.05

const lost = (what: string) =>
  new TypeError("fetch failed", { cause: new Error(`the simulation lost the ${what}`) })

/** Everything beyond the cloud. */
export class Internet {
  /** Whether requests and responses get lost. */
  isFaulty = false
  onFetch: OnFetch | undefined
  onResponse: OnResponse | undefined
  /** Runs `respond`, so that a request takes effect even if its sender crashes. */
  private readonly server: SimProcess
  private readonly respond: Respond | undefined
  private readonly random: Random

  constructor(server: SimProcess, seed: number, respond: Respond | undefined) {
    this.server = server
    this.respond = respond
    this.random = new Random(seed, "fetch")
  }

  async fetch(caller: SimProcess, args: Parameters<typeof fetch>): Promise<Response> {
    const { server, respond, random } = this
    const request = new Request(...args)
    if (respond === undefined) {
      const thread = currentThread()
      const sender = thread ? `the threaded handler of ${thread.names}` : caller.name
      const problem = `${sender} fetches ${request.url}, but a simulation has no internet. Answer it with the option fetch: (request) => new Response(...)`
      caller.kernel.stop("Stray", problem)
      throw new TypeError(problem)
    }
    const { signal } = request
    signal.throwIfAborted()
    const context = callingContext()
    this.onFetch?.(request, args[1]?.body, context)
    const travel = (to: SimProcess, arrive: () => void) =>
      void to.kernel.setTimer(to, random.between(1, random.chance(0.05) ? 1_000 : 50), arrive)
    const isLost = () => random.chance(lossRatio) && this.isFaulty
    return new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => reject(signal.reason))
      const fail = (error: Error) => travel(caller, () => reject(error))
      if (!caller.isAlive) return
      travel(server, async () => {
        if (isLost()) return fail(lost("request"))
        try {
          const response = await respond(request)
          this.onResponse?.(response, context)
          if (isLost()) fail(lost("response"))
          else travel(caller, () => resolve(response))
        } catch (cause) {
          fail(new TypeError("fetch failed", { cause }))
        }
      })
    })
  }
}

export const fetchReplacement = replace(globalThis, "fetch", (caller, args) =>
  caller.kernel.internet?.fetch(caller, args as Parameters<typeof fetch>)
)
