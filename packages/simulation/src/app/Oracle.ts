/** Compares a running cloud with what its program declares: schemas, live queries, invariants and workflows. */
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import { Client } from "@distri/core/Client"
import type { FullClient } from "@distri/core/client/protocol/ClientMembers"
import type { Database } from "@distri/database/node/Database"
import * as Inspection from "@distri/functions/node/Inspection"
import { of as partsOf } from "@distri/rpc/codec/values/Parts"
import * as Service from "@distri/rpc/service/Service"
import * as Verdict from "@distri/rpc/base/Verdict"
import type { Machine } from "../program/Machine.ts"
import type { World } from "../program/World.ts"
import type { Answer, Calls } from "./Calls.ts"
import type { Request } from "./script/Script.ts"
import type { CheckOptions, Invariant, RecentCall } from "./CheckOptions.ts"
import { collectionsOf, databaseOf, findMisfit } from "./declared.ts"
import type { Watch } from "./Watch.ts"
import type { Memory } from "./Memory.ts"
import type { Outages } from "./Outages.ts"
import type { Sharing } from "./Sharing.ts"
import type { Accounts } from "./signUps.ts"
import { describeCause, show, Violation } from "./Violation.ts"
import { finishWorkflows, runDelayedJobs } from "./workflows.ts"

export interface Parts {
  readonly world: World
  readonly options: CheckOptions
  readonly client: FullClient
  readonly memory: Memory
  readonly calls: Calls
  readonly sharing: Sharing
  readonly watch: Watch
  readonly outages: Outages
  readonly accounts: Accounts | undefined
}

export type Checking = Effect.Effect<void, Violation, SecureRandom>

/** Consumers and workers get this long to make a check pass. */
const patience = { schedule: Schedule.spaced("500 millis"), times: 30 }

export class Oracle {
  /** What fails no check, but may be a slip. */
  readonly notes = new Set<string>()
  private readonly parts: Parts
  private readonly subscriptions: Array<readonly [Request, () => Answer]> = []
  private recent: Array<Request & RecentCall<any>> = []

  constructor(parts: Parts) {
    this.parts = parts
  }

  /** Of the node that has applied the most. The oracle is asked only while all nodes run. */
  get database(): Database["Service"] {
    return this.parts.world.nodes
      .map(databaseOf)
      .reduce((a, b) => (b.host!.current().index > a.host!.current().index ? b : a))
  }

  /** Lets every node apply what was written past the client. */
  get catchUp(): Effect.Effect<void> {
    const { nodes } = this.parts.world
    return Effect.forEach(nodes, (node) => Effect.ignore(databaseOf(node).barrier), {
      discard: true
    })
  }

  /** What has changed since the last time. Fails if such a document does not fit its schema. */
  readonly changes = Effect.fnUntraced({ self: this }, function* (this: Oracle, step: number) {
    yield* this.checkSharing
    yield* this.parts.watch.judgeWrites
    const changes = this.parts.memory.observe(this.database.host!.current(), step)
    const declared = collectionsOf(this.parts.world.nodes[0]!)
    for (const { collection, stored } of changes) {
      const definition = declared.findLast((each) => each.collection === collection)
      if (stored === undefined || definition === undefined) continue
      this.parts.world.kernel.onChecked?.()
      const misfit = yield* findMisfit(definition, stored)
      if (misfit === undefined) continue
      const detail = `a document of ${collection} does not match its schema: ${misfit.issue}\n${show(stored.document)}`
      return yield* new Violation({ rule: "DocumentMisfit", subject: collection, detail })
    }
    return changes
  })

  /** The collections that are written in the next `ms`, even if a later write restores the document. */
  readonly writtenWithin = Effect.fnUntraced({ self: this }, function* (this: Oracle, ms: number) {
    const { index } = this.database.host!.current()
    yield* Effect.sleep(ms)
    return Inspection.collectionInfos(this.database.host!.current())
      .filter(({ version }) => version > index)
      .map(({ name }) => name)
  })

  get checkSharing(): Effect.Effect<void, Violation> {
    const { sharing, world } = this.parts
    return Effect.suspend(() =>
      sharing.check(new Map(world.nodes.map((node) => [node.name, stateOf(node)])))
    )
  }

  /** Makes a call while no other is under way, so that the state before it is known. */
  readonly callAlone = Effect.fnUntraced(
    { self: this },
    function* (this: Oracle, request: Request) {
      const { calls, memory, watch } = this.parts
      const state = this.database.host!.current()
      const answer = yield* watch.during(request, calls.make(request), () => calls.lastResult)
      if (!answer || "error" in answer) return answer
      const before = (read: unknown) =>
        Inspection.query(this.database.host!, () => read, state) as never
      this.recent.push({ ...request, result: calls.lastResult, before })
      const { call, service } = request
      // A stream that is cut off before its refusal looks like an empty one.
      const isOpen =
        Service.optionsOf(service).isUserOptional ||
        (partsOf(service).output && Equal.equals(answer.result, []))
      if (isOpen || !memory.signedOut.has(Object(call.user).$user)) return answer
      const detail = `${call.call} succeeds for a user who has signed out. Validate the session for all services, in the User's toLayer`
      return yield* new Violation({ rule: "SessionOutlived", subject: call.call, detail })
    }
  )

  follow(request: Request) {
    return Effect.map(this.parts.calls.follow(request), (latest) => {
      this.subscriptions.push([request, latest])
    })
  }

  get checkLiveResults(): Effect.Effect<void, Violation> {
    const { calls, client } = this.parts
    const version = () => this.database.host!.current().index
    const compare = Effect.fnUntraced(function* ([
      request,
      latest
    ]: Oracle["subscriptions"][number]) {
      const before = version()
      yield* Effect.timeoutOption(client.synced, "10 seconds")
      const [live, fresh] = [latest(), yield* calls.repeat(request)]
      // A write in between may explain a difference.
      if (!live || !fresh || Equal.equals(live, fresh) || version() !== before) return
      const subject = request.service._tag
      const detail = `the live result of ${subject} is ${show(live)}, but a fresh call returns ${show(fresh)}. A query must depend only on its payload, its user and db`
      return yield* new Violation({ rule: "LiveDiffers", subject, detail })
    })
    return Effect.forEach(this.subscriptions, compare, { concurrency: "unbounded", discard: true })
  }

  /** An invariant may be broken while work is under way, so only a lasting violation counts. */
  get checkInvariants(): Checking {
    const { invariants = {} } = this.parts.options
    const once = Effect.forEach(Object.keys(invariants), (name) => this.checkInvariant(name))
    return once.pipe(
      Effect.retry(patience),
      Effect.catch(() => Effect.andThen(this.checkWorkflows, once)),
      Effect.map(() => void (this.recent = []))
    )
  }

  runDelayedJobs(withinMs?: number): Checking {
    return Effect.suspend(() => Effect.flatMap(runDelayedJobs(this.work, withinMs), failIfAny))
  }

  get checkWorkflows(): Checking {
    return Effect.suspend(() => Effect.flatMap(finishWorkflows(this.work), failIfAny))
  }

  private get work() {
    const { accounts, options, outages, world } = this.parts
    const skipAhead = (ms: number) => {
      world.shiftWallClocks(ms)
      for (const { cloud, process } of accounts ? world.nodes : [])
        if (cloud.wakeWorkers) world.kernel.schedule(process!, cloud.wakeWorkers)
    }
    const { mayWait = [] } = options
    const onCutShort = () =>
      this.notes.add(
        "Some delayed jobs did not run, because recurring jobs never paused. Make their mocks faster, or their intervals longer"
      )
    return { database: this.database, skipAhead, mayWait, hasHitOutage: outages.hasHit, onCutShort }
  }

  private checkInvariant(name: string): Effect.Effect<void, Violation> {
    const { calls, client, memory, options, world } = this.parts
    const run: Parameters<Invariant>[0] = {
      calls: calls.successesOf,
      recent: ({ _tag }) => this.recent.filter(({ service }) => service._tag === _tag) as never,
      users: memory.users,
      ask: calls.ask
    }
    const body = () => {
      world.kernel.onChecked?.()
      const steps = options.invariants![name]!(run)
      const isWork = Effect.isEffect(steps) || typeof Object(steps).next === "function"
      return isWork ? steps : Effect.succeed(steps)
    }
    return Inspection.query(this.database.host!, body).pipe(
      Effect.provideService(Client, client),
      Effect.exit,
      Effect.flatMap((exit) => {
        const how = Exit.isSuccess(exit)
          ? judgeResult(exit.value)
          : `fails: ${describeCause(exit.cause)}`
        if (how === undefined) return Effect.void
        return new Violation({ rule: "Invariant", subject: name, detail: `"${name}" ${how}` })
      })
    )
  }
}

const failIfAny = (problem: Pick<Violation, "detail" | "rule"> | undefined) =>
  problem === undefined ? Effect.void : new Violation({ ...problem, subject: "" })

const stateOf = (node: Machine) => databaseOf(node).host!.current()

/** An `Effect.forEach` over assertions returns only `undefined` or `true`. */
const mayListViolations = (value: unknown) =>
  Array.isArray(value) && value.some((each) => each !== undefined && each !== true)

/** Why the result of an invariant is no yes (SE18). A text describes a violation, as in `Sim.invariant`. */
const judgeResult = (value: unknown): string | undefined => {
  if (value === false) return "is false"
  if (typeof value === "string") return `returned ${show(value)}; to pass, return true or nothing`
  const no = Verdict.refusalOf(value, /* emptyListPasses */ true)
  if (no !== undefined) return `returned ${no.what}; ${no.cure}`
  return mayListViolations(value)
    ? `returned the list ${show(value)}. If it contains violations, return list.length === 0; otherwise return nothing`
    : undefined
}
