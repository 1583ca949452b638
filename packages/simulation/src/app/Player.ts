/** Carries out the steps of a script, and checks after each what it was allowed to do. */
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import { Client } from "@distri/core/Client"
import type { TestUser } from "@distri/core/cloud/TestUsers"
import { Database } from "@distri/database/node/Database"
import * as Service from "@distri/rpc/service/Service"
import { asSystem } from "@distri/functions/System"
import type { World } from "../program/World.ts"
import type { Answer } from "./Calls.ts"
import type {
  Again,
  Burst,
  Call,
  Request,
  RouteCall,
  SignOut,
  SignUp,
  Step,
  Wait
} from "./script/Script.ts"
import type { Change } from "./Memory.ts"
import { Oracle, type Parts } from "./Oracle.ts"
import * as Routes from "./Routes.ts"
import { signUp } from "./signUps.ts"
import { describeCause, show, Violation } from "./Violation.ts"

type Playing = Effect.Effect<void, Violation, Scope.Scope | SecureRandom>

/** The faults of a burst last this long after its last call or fault has begun. */
const aftermathMs = 1000

const cures = {
  ReadWrites: `Make it a Mutation, or give it repeat: "keyed" or "once"`,
  RetryWrites: `Make it a Mutation, or give it repeat: "once"`
}

export class Player {
  readonly oracle: Oracle
  private readonly parts: Parts
  /** The collections that change by themselves, and so prove nothing about a call. */
  private readonly restless: ReadonlySet<string>
  private readonly firstResults = new Map<number, readonly [Request, Answer]>()
  /** The id of the latest step that has one. A document that appears now is that step's. */
  private stepId = -1
  private hadFaults = false
  private routes: Effect.Success<ReturnType<typeof Routes.open>> | undefined

  constructor(parts: Parts, restless: ReadonlySet<string>) {
    this.parts = parts
    this.restless = restless
    this.oracle = new Oracle(parts)
  }

  /** Returns what has changed since the last step. */
  get changes(): Effect.Effect<ReadonlyArray<Change>, Violation> {
    return Effect.suspend(() => this.oracle.changes(this.stepId))
  }

  play(step: Step): Playing {
    if ("again" in step) return this.again(step)
    if ("route" in step) return this.route(step)
    if ("wait" in step) return this.wait(step)
    if ("signUp" in step) return this.signUp(step)
    if ("signOut" in step) return this.signOut(step)
    return "together" in step ? this.burst(step) : this.call(step)
  }

  /** Runs the code of an option. It may fail only after a fault. */
  runOption(name: string, code: () => Effect.Effect<unknown, unknown, Client | Database>) {
    return asSystem(Effect.suspend(code)).pipe(
      Effect.provideService(Client, this.parts.client),
      Effect.provideService(Database, this.oracle.database),
      Effect.catchCause((cause) => {
        if (this.hadFaults) return Effect.void
        const detail = `the option ${name} fails: ${describeCause(cause)}`
        return new Violation({ rule: "Setup", subject: "", detail })
      })
    )
  }

  private readonly signUp = Effect.fnUntraced(
    { self: this },
    function* (this: Player, step: SignUp) {
      const { accounts, calls, memory, world } = this.parts
      if (accounts === undefined) return void (calls.unmade ??= { call: "signUp" })
      this.stepId = step.id ?? -1
      yield* this.runOption("signUp", () => signUp(accounts, memory, step.signUp, world.nodes[0]!))
      yield* this.oracle.catchUp
      yield* this.changes
    }
  )

  private readonly signOut = Effect.fnUntraced(
    { self: this },
    function* (this: Player, step: SignOut) {
      const { accounts, calls, memory } = this.parts
      const user = memory.resolve({ $user: step.signOut }) as TestUser | undefined
      if (!accounts?.signOut || !user) return void (calls.unmade ??= { call: "signOut" })
      yield* this.runOption("signOut", () =>
        Effect.map(accounts.signOut!(user), () => memory.signedOut.add(step.signOut))
      )
      yield* this.oracle.catchUp
      yield* this.changes
    }
  )

  private readonly wait = Effect.fnUntraced({ self: this }, function* (this: Player, step: Wait) {
    this.stepId = step.id ?? -1
    yield* this.oracle.runDelayedJobs(step.withinMs)
    yield* this.changes
    yield* this.oracle.checkInvariants
    yield* this.oracle.checkLiveResults
  })

  /** Undefined for a program without routes. The gateway starts when it is first needed. */
  readonly openRoutes = Effect.gen({ self: this }, function* () {
    const { memory, watch, world } = this.parts
    const { openRoutes } = world.nodes[0]!.cloud
    return openRoutes && (this.routes ??= yield* Routes.open(openRoutes, memory, watch))
  })

  private readonly route = Effect.fnUntraced(
    { self: this },
    function* (this: Player, step: RouteCall) {
      const { calls, memory } = this.parts
      const routes = yield* this.openRoutes
      if (!routes?.names.includes(step.route) || !memory.hasAllOf(step))
        return void (calls.unmade ??= { call: step.route })
      this.stepId = step.id ?? -1
      yield* routes.play(step)
      yield* this.changes
      yield* this.oracle.checkInvariants
    }
  )

  private prepare(call: Call): Request | undefined {
    const { calls, world } = this.parts
    return calls.prepare(world.nodes[0]!.cloud.services!.get(call.call)!, call)
  }

  private readonly call = Effect.fnUntraced({ self: this }, function* (this: Player, call: Call) {
    const request = this.prepare(call)
    if (request === undefined) return
    const { _tag: name } = request.service
    const { kind, repeat } = Service.optionsOf(request.service)
    if (call.live) yield* this.oracle.follow(request)
    // A query cannot write.
    if (kind === "query")
      return yield* Effect.andThen(this.oracle.callAlone(request), this.oracle.checkSharing)
    const complaint = `${name} has repeat: "${repeat}", so clients retry it freely, but it has`
    if (repeat === "read" || repeat === "pure")
      yield* this.withoutChanges(this.oracle.callAlone(request), "ReadWrites", name, complaint)
    else {
      this.stepId = call.id ?? -1
      const answer = yield* this.oracle.callAlone(request)
      if (answer && "result" in answer) this.firstResults.set(this.stepId, [request, answer])
      yield* this.changes
    }
    yield* this.oracle.checkInvariants
  })

  private readonly again = Effect.fnUntraced({ self: this }, function* (this: Player, step: Again) {
    const [request, first] = this.firstResults.get(step.again) ?? []
    if (request === undefined)
      return void (this.parts.calls.unmade ??= { call: `again: ${step.again}` })
    const subject = request.service._tag
    const intro = `${subject} has repeat: "keyed", but a retry with the same key has`
    const sending = this.parts.calls.repeat(request)
    const second = yield* this.withoutChanges(sending, "RetryWrites", subject, intro)
    if (second === undefined || Equal.equals(first, second)) return
    const detail = `${intro} got ${show(second)} instead of ${show(first)}. A Mutation stores its result for retries`
    return yield* new Violation({ rule: "RetryDiffers", subject, detail })
  })

  private readonly burst = Effect.fnUntraced({ self: this }, function* (this: Player, step: Burst) {
    const { calls, world } = this.parts
    const { faults = [], together } = step
    this.stepId = step.id ?? -1
    const requests = together.flatMap((call) => this.prepare(call) ?? [])
    const calling = yield* Effect.forEach(
      requests,
      (request) => Effect.delay(calls.make(request), request.call.at ?? 0),
      { concurrency: "unbounded" }
    ).pipe(Effect.forkChild)
    if (faults.length > 0) {
      const injector = world.inject(faults)
      world.internet.isFaulty = this.hadFaults = true
      yield* Effect.sleep(
        Math.max(...[...faults, ...together].map(({ at = 0 }) => at)) + aftermathMs
      )
      injector.heal()
      world.internet.isFaulty = false
    }
    yield* Fiber.join(calling)
    yield* awaitNodes(world)
    yield* Effect.ignore(this.oracle.database.barrier)
    yield* this.changes
    yield* this.oracle.checkInvariants
    yield* this.oracle.checkLiveResults
  })

  private readonly withoutChanges = Effect.fnUntraced(
    { self: this },
    function* (
      this: Player,
      sending: Effect.Effect<Answer, Violation>,
      rule: keyof typeof cures,
      subject: string,
      intro: string
    ) {
      const { kernel } = this.parts.world
      yield* this.changes
      const startMs = kernel.nowMs
      const answer = yield* sending
      const changes = (yield* this.changes).filter(
        ({ collection }) => !this.restless.has(collection)
      )
      const [first] = changes
      if (first === undefined) return answer
      const { collection, id, stored } = first
      const what = stored ? `written ${show(stored.document)} to` : `deleted ${show(id)} from`
      const collections = changes.map((each) => each.collection)
      const changed = { collections, withinMs: kernel.nowMs - startMs }
      const detail = `${intro} ${what} ${collection}. ${cures[rule]}`
      return yield* new Violation({ rule, subject, detail, changed })
    }
  )
}

const startSeconds = 120

/** Waits until every node has started. */
export const awaitNodes = ({ nodes }: World): Effect.Effect<void, Violation> =>
  Effect.suspend(() => {
    const late = nodes.find(
      ({ isTerminating, services }) => isTerminating || services === undefined
    )
    if (late === undefined) return Effect.void
    const detail = `${late.name} does not start within ${startSeconds} s, although no injected fault affects it`
    return Effect.fail(new Violation({ rule: "Stalled", subject: "", detail }))
  }).pipe(Effect.retry({ schedule: Schedule.spaced(50), times: startSeconds * 20 }))
