/**
 * Shares a node's hashing of passwords among the addresses of visitors (FA24).
 *
 * A request that will need a hash waits for its turn before better-auth sees it. So a crowd costs the node's thread
 * and its log no more than the hashes let through, and who is refused has used up no link and no attempt.
 */
import { addressHeader } from "@distri/rpc/service/Limit"
import { Load } from "@distri/rpc/base/Load"
import { FairQueue, mayTake } from "@distri/rpc/base/pure/Shares"
import type { AccountRequest, AccountResponse } from "@distri/gateway/Accounts"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { constTrue } from "effect/Function"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import { AsyncLocalStorage } from "node:async_hooks"
import { noteProvenHash, run } from "./promises.ts"
import * as Scrypt from "./scrypt.ts"
import { needsHash } from "./services.ts"
import type { Settings } from "./settings.ts"

/** Half of the places of a gateway's connection, which the waiting requests hold. */
const waitingMax = 128
const waitMax = "15 seconds"
/** A request keeps its turn this long without asking for its hash, as while a hook calls another server. */
const turnMax = "1 second"
/** A function of the program may hang. */
const hashMax = "20 seconds"
/** While the event loop is later than this, a crowd's hashes rest in between. */
const [lateMs, restMaxMs] = [100, 1000]

const busy: AccountResponse = {
  status: 503,
  headers: [
    ["content-type", "application/json"],
    ["retry-after", "10"]
  ],
  body: new TextEncoder().encode(
    `{"code":"TOO_MANY_SIGN_INS","message":"Too many people are signing in. Try again in 10 seconds."}`
  )
}

interface Visit {
  readonly address?: string | undefined
  /** Set once the request has asked for a hash. */
  isHashing?: true
  /** Ends its turn, if it has one. */
  leave?: () => void
}

const Visit = Context.Reference<Visit>("@distri/better-auth/Visit", { defaultValue: () => ({}) })

/** A semaphore at which addresses take turns. */
class Turns {
  readonly waiting = new FairQueue<Latch.Latch>()
  #free: number

  constructor(places: number) {
    this.#free = places
  }

  /** `use` gets what waits for the place, and what gives it up early. */
  with<A, E>(
    address: string | undefined,
    use: (entered: Effect.Effect<void>, leave: () => void) => Effect.Effect<A, E>
  ): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      const place = Latch.makeUnsafe(false)
      let hasLeft = false
      const leave = () => {
        if (hasLeft) return
        hasLeft = true
        if (place.isOpen()) this.#free++
        else this.waiting.delete(address, place)
        this.#admit()
      }
      this.waiting.add(address, place)
      this.#admit()
      return Effect.ensuring(use(place.await, leave), Effect.sync(leave))
    })
  }

  #admit(): void {
    if (this.#free === 0 || this.waiting.size === 0) return
    this.#free--
    this.waiting.take(constTrue, constTrue)!.openUnsafe()
  }
}

export type Passwords = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* ({ options }: Settings) {
  const own = options.emailAndPassword?.password
  const scrypt = yield* Scrypt.make
  // The node has it, though the type of a part's handlers cannot say so.
  const { cores, sample } = Option.getOrThrow(yield* Effect.serviceOption(Load))
  // A program's own function may use the pool of libuv, in which the disk needs two threads.
  const atOnce =
    own?.hash || own?.verify
      ? Math.max(1, (Number(process.env["UV_THREADPOOL_SIZE"]) || 4) - 2)
      : Math.max(1, Math.min(4, Math.floor(cores / 2)))
  const hashes = new Turns(atOnce)
  // Some more, which look their user up meanwhile.
  const requests = new Turns(atOnce + 2)

  // A priority helps neither under the quota of a container, nor against what a sign-in costs the thread itself.
  const restIfLate = Effect.flatMap(sample, ({ eventLoopP99Ms }) =>
    requests.waiting.size > 0 && eventLoopP99Ms > lateMs
      ? Effect.sleep(Math.min(restMaxMs, 3 * eventLoopP99Ms))
      : Effect.void
  )

  const limited =
    <Input, A>(compute: (input: Input) => Promise<A>) =>
    (input: Input): Promise<A> => {
      // It may use `BetterAuth.run`, and so has to stay in the storage of its request.
      const start = AsyncLocalStorage.bind(async () => compute(input))
      const computed = Effect.andThen(restIfLate, Effect.timeout(Effect.promise(start), hashMax))
      return run(
        Visit.use((visit) => {
          visit.isHashing = true
          const hashed = hashes.with(visit.address, (entered) => Effect.andThen(entered, computed))
          return Effect.ensuring(
            hashed,
            Effect.sync(() => visit.leave?.())
          )
        })
      )
    }

  /** Runs `respond`, which passes `request` to better-auth, in its turn. */
  const inTurn = <E>(request: AccountRequest, respond: Effect.Effect<AccountResponse, E>) => {
    const visit: Visit = { address: request.headers[addressHeader] }
    const answer = Effect.provideService(respond, Visit, visit)
    if (!needsHash(request)) return answer
    const { waiting } = requests
    const free = waitingMax - waiting.size
    if (free <= 0 || !mayTake(waiting.sizeOf(visit.address), free)) return Effect.succeed(busy)
    return requests.with(
      visit.address,
      Effect.fnUntraced(function* (entered, leave) {
        if (Option.isNone(yield* Effect.timeoutOption(entered, waitMax))) return busy
        visit.leave = leave
        const leaveIfIdle = Effect.sync(() => visit.isHashing || leave())
        yield* Effect.forkChild(Effect.delay(leaveIfIdle, turnMax))
        return yield* answer
      })
    )
  }

  const verify = limited(own?.verify ?? scrypt.verify)
  return {
    inTurn,
    password: {
      hash: limited(own?.hash ?? scrypt.hash),
      verify: async (input: Parameters<typeof verify>[0]) => {
        const isRight = await verify(input)
        if (isRight) noteProvenHash(input.hash)
        return isRight
      }
    }
  }
})
