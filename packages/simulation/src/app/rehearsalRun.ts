/**
 * Directs one run of a rehearsal: three nodes with disks, a client of the old release, and one of the new.
 *
 * ```
 *   restore, calls | deploy, faults | calls, data, wake workflows, calls | rollback, faults | calls, data, wake
 * ```
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import { Client } from "@distri/core/Client"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import { Database } from "@distri/database/node/Database"
import type * as Service from "@distri/rpc/service/Service"
import { asSystem } from "@distri/functions/System"
import type * as Collection from "@distri/database/collection/Collection"
import { upgradeFailed } from "@distri/functions/node/Inspection"
import { matchesMax } from "@distri/store/command/Limits"
import { epochMs } from "../kernel/simClock.ts"
import type { Steps } from "../kernel/SimKernel.ts"
import { drawFaults } from "../program/FaultPlan.ts"
import type { Machine } from "../program/Machine.ts"
import { machineNames } from "../program/Options.ts"
import type { SimClient } from "../program/Program.ts"
import { Random } from "../random/Random.ts"
import { Calls, obstacleOf, type OnEnd } from "./Calls.ts"
import type { App, CheckOptions } from "./CheckOptions.ts"
import * as Coverage from "./Coverage.ts"
import { collectionsOf, databaseOf, findMisfit, servicesOf } from "./declared.ts"
import { isOfTheCloud } from "./defects.ts"
import { Director } from "./Director.ts"
import type { BackupFile } from "./rehearsalBackup.ts"
import { type Memory, setupId } from "./Memory.ts"
import {
  Findings,
  isCertain,
  keyOf,
  pathsIn,
  type Sighting,
  withoutData
} from "./rehearsalFindings.ts"
import { accountsOf, crowd, names, signUp } from "./signUps.ts"
import { finishWork } from "./workflows.ts"
import { Caller } from "./Caller.ts"

type Side = "old" | "new"

export interface Plan
  extends
    Record<Side, App>,
    Pick<CheckOptions, "except" | "fetch" | "mayWait" | "setup" | "signUp" | "users"> {
  readonly seed: number
  readonly backup: BackupFile | undefined
  readonly rollback: boolean
}

const size = { nodes: 3, clients: 2 }
const faultKinds = { partitions: true, pauses: true, resets: true }
const callsMs = 2000
/** Calls take their values from so many documents of each collection. */
const sampleSize = 20
const faultsMs = 10_000
const startMs = 180_000
/** A large index is built in the background, at a seventh of the full speed. */
const inspectionMs = 900_000
const budget = { eventsMax: 500_000_000, instantMax: 50_000_000 }

/** Never fails: what ends the run early is a finding too. */
export const run = (plan: Plan) =>
  Effect.suspend(() => {
    const { backup, fetch, seed } = plan
    const rehearsal = new Rehearsal(plan)
    const { findings } = rehearsal
    const aheadMs = backup && backup.time - epochMs
    return Effect.map(rehearsal.simulate({ ...size, seed, budget, fetch }, aheadMs), (report) => {
      for (const { detail, rule } of report.violations) {
        const cause = rehearsal.shown(detail)
        const cure = "The rehearsal could not continue."
        findings.add(refusalIn(detail) ?? { rule, subject: "the run", what: "ended", cause, cure })
      }
      return { findings: findings.byKey, coverage: rehearsal.coverage }
    })
  })

class Rehearsal extends Director {
  readonly findings = new Findings()
  /** The messages of a backup name their shards, and an earlier release has the usual number. */
  protected override readonly shardsPerGroup = undefined
  private readonly plan: Plan
  private readonly random: Random
  /** The release with which each node starts next. Without an entry, it starts from the backup. */
  private readonly sides = new Map<string, Side>()
  /** What each client calls now. */
  private readonly services: Record<Side, ReadonlyArray<Service.Any>> = { old: [], new: [] }
  /** The documents that did not fit before the deploy. */
  private readonly oldMisfits = new Set<string>()
  private lastCallId = 0

  constructor(plan: Plan) {
    super()
    this.plan = plan
    this.random = new Random(plan.seed, "rehearsal")
  }

  protected node(options: CloudNodeOptions) {
    const { plan } = this
    const side = this.sides.get(options.name!)
    return side === undefined && plan.backup !== undefined
      ? Layer.provide(plan.old({ ...options, restore: plan.backup.path }), plan.backup.layer)
      : plan[side ?? "old"](options)
  }

  protected client({ nodes, number }: SimClient<any, any>) {
    const { except, seed, users } = this.plan
    const side = number === 0 ? "old" : "new"
    return callForEver({
      services: () => this.services[side],
      except,
      users,
      memory: this.memory,
      nextId: () => ++this.lastCallId,
      onEnd: (service, failure) => this.noteCall(side, service, failure),
      random: new Random(seed, `calls/${side}`)
    }).pipe(Effect.provide(Client.layer({ seeds: nodes })))
  }

  protected *direct(): Steps {
    const { findings, plan, world } = this
    for (const node of world.nodes) yield* this.awaitStart(node, 1)
    for (const { name } of world.nodes) this.sides.set(name, "old")
    const setup = plan.backup === undefined ? plan.setup : undefined
    if (Effect.isEffect(setup)) yield* this.setUp(setup)
    yield* this.signUp()
    if (setup && !Effect.isEffect(setup)) yield* this.setUp(setup(this.memory.users))
    this.services.old = servicesOf(world.nodes[0]!)
    // Without a backup, these calls store the data.
    for (let round = 0; round < (plan.backup ? 1 : 4); round++) yield* this.call()
    for (const misfit of yield* this.inspectData()) this.oldMisfits.add(idOf(misfit))

    findings.phase = "during the deploy"
    yield* this.replaceNodes("new")
    if (world.hasFailed) return
    findings.phase = "after the deploy"
    yield* this.inspect()
    if (!plan.rollback || [...findings.byKey.values()].some(isCertain)) return
    // These calls leave sleeping workflows of the new release.
    yield* this.call()

    findings.phase = "during the rollback"
    yield* this.replaceNodes("old")
    if (world.hasFailed) return
    findings.phase = "after the rollback"
    yield* this.inspect()
  }

  shown(cause: string): string {
    return this.plan.backup === undefined ? cause.split("\n", 3).join(" ") : withoutData(cause)
  }

  private *awaitStart(node: Machine, life: number): Steps {
    const isUp = () => node.startCount >= life && node.services !== undefined
    yield* this.world.advance(startMs, isUp)
    if (!isUp() && !this.world.hasFailed)
      this.world.recordViolation("NodeStalled", `Stalled: ${node.name} does not start`)
  }

  /** The option may call what only the new release has. The coverage then shows that nobody got in. */
  private *signUp(): Steps {
    const node = this.world.nodes[0]!
    const accounts = !this.world.hasFailed && accountsOf(this.plan, node)
    if (!accounts) return
    const one = (name: string) => Effect.exit(signUp(accounts, this.memory, name, node))
    yield* this.setUp(Effect.forEach(names.slice(0, crowd), one))
  }

  private *setUp(setup: Effect.Effect<unknown, unknown, Client | Database>): Steps {
    const client = Client.layer({ seeds: [this.world.addressPool.addressOf("n1")] })
    yield* this.onNode((database) =>
      Effect.provide(Effect.provideService(setup, Database, database), client)
    )
  }

  private *call(): Steps {
    yield* this.onNode(({ host }) =>
      Effect.sync(() => this.memory.observe(host!.current(), setupId, sampleSize))
    )
    yield* this.world.advance(callsMs)
  }

  /** One node after the other is stopped or killed. New clients call while there is a new node. */
  private *replaceNodes(side: Side): Steps {
    const { random, world } = this
    const faults = drawFaults(random.below(2 ** 30), faultKinds, machineNames(size), faultsMs)
    const injector = world.inject(faults)
    const order = random.sample(world.nodes, world.nodes.length)
    for (const node of order) {
      if (world.hasFailed) return
      if (side === "old" && node === order.at(-1)) this.services.new = []
      this.sides.set(node.name, side)
      const [life, downMs] = [node.startCount + 1, random.integer(100, 1000)]
      if (random.chance(0.7)) node.stop(downMs)
      else node.crash({ afterTasks: 0, downMs, isSilent: false, losesDisk: false })
      yield* this.awaitStart(node, life)
      if (side === "new") this.services.new = servicesOf(node)
      yield* world.advance(callsMs)
    }
    injector.heal()
  }

  private *inspect(): Steps {
    yield* this.call()
    const { services } = this
    const calling = { ...services }
    Object.assign(services, { old: [], new: [] })
    // First the data, because waking the workflows lets documents expire.
    yield* this.inspectData()
    const { mayWait = [] } = this.plan
    const skipAhead = this.world.shiftWallClocks
    const problems = yield* this.onNode((database) => finishWork({ database, skipAhead, mayWait }))
    for (const { cause, of, ...problem } of problems ?? [])
      this.findings.add({ ...problem, subject: of, cause: cause && this.shown(cause) })
    Object.assign(services, calling)
  }

  private *inspectData(): Steps<ReadonlyArray<Sighting>> {
    const found = yield* this.onNode(({ documents }) =>
      Effect.forEach(collectionsOf(this.world.nodes[0]!), (each) => misfits(documents, each))
    )
    const sightings = (found ?? []).flat().filter((each) => !this.oldMisfits.has(idOf(each)))
    const ofNodes = this.world.nodes
      .map(({ cloud }) => cloud.context && Context.getOrUndefined(cloud.context, Database))
      .flatMap((database) => [...missingIndexes(database), ...outdatedReads(database)])
    const once = new Map(ofNodes.map((each) => [keyOf(each), each]))
    for (const sighting of [...sightings, ...once.values()]) this.findings.add(sighting)
    return sightings.filter(({ id }) => id !== undefined)
  }

  /** Runs an effect in the first node's process. Returns undefined if the run has failed. */
  private *onNode<A>(
    use: (database: Database["Service"]) => Effect.Effect<A, unknown, any>
  ): Steps<A | undefined> {
    const { world } = this
    const node = world.nodes[0]!
    if (world.hasFailed) return undefined
    const fiber = node.fork(asSystem(use(databaseOf(node))))!
    yield* world.advance(inspectionMs, () => fiber.pollUnsafe() !== undefined)
    const exit = fiber.pollUnsafe()
    if (exit !== undefined && Exit.isSuccess(exit)) return exit.value
    const detail = exit ? Cause.pretty(exit.cause) : "Stalled: the database does not answer"
    if (!world.hasFailed) world.recordViolation("InspectionFailed", detail)
    return undefined
  }

  private noteCall(side: Side, ...[service, failure]: Parameters<OnEnd>): void {
    const { _tag: tag, message, reference } = Object(failure?.error)
    this.count(Coverage.ofCall(service, failure))
    const add = (cause: string, cure: string) =>
      this.findings.add({
        rule: "CallFailed",
        subject: `calls of ${service} by ${side} clients`,
        what: `fail with ${tag}`,
        cause,
        cure
      })
    const compatible = "See docs/guides/changing-a-service.md."
    if (tag === "VersionMismatch") add(message, compatible)
    else if (tag === "InvalidPayload") add(this.shown(message), compatible)
    // Old nodes lack a new service until the deploy has ended.
    else if (tag === "ServiceNotFound" && side === "old")
      add("", "Keep a service until its last client is gone.")
    else if (tag === "ServiceFailed") {
      const logged = this.world.journal.errors.findLast((line) => line.includes(reference))
      if (!isOfTheCloud(/\n(\w+):/.exec(logged ?? "")?.[1]))
        add(this.shown(logged?.replace(/^.*\n/, "") ?? ""), "Its handler has ended in a defect.")
    }
  }
}

const idOf = ({ id, subject }: Sighting) => `${subject}/${id}`

interface Options extends Pick<CheckOptions, "except" | "users"> {
  /** The services to call now. */
  readonly services: () => ReadonlyArray<Service.Any>
  readonly memory: Memory
  readonly nextId: () => number
  readonly onEnd: OnEnd
  readonly random: Random
}

const pauseMs = 100
/** For each service. More would only pile up in an outage, and take most of the run's time after it. */
const underWayMax = 3

/**
 * A client of a rehearsal. It calls the services of its own release, with the values of stored documents.
 *
 * Calls the services in turn, for ever.
 */
const callForEver = Effect.fnUntraced(function* (options: Options) {
  const { except = [], memory, nextId, onEnd, random, services, users } = options
  const calls = new Calls(yield* Client, memory, onEnd)
  const caller = new Caller(random, memory, users)
  const underWay = new Map<Service.Any, number>()
  const count = (service: Service.Any, by: number) =>
    Effect.sync(() => underWay.set(service, (underWay.get(service) ?? 0) + by))
  for (let turn = 0; ; turn++) {
    yield* Effect.sleep(pauseMs)
    const all = services().filter(
      (each) => !obstacleOf(each) && !except.some((other) => Object(other)._tag === each._tag)
    )
    const service = all[turn % all.length]
    if (service === undefined || underWay.get(service) === underWayMax) continue
    const call = caller.draw(service)
    const request = call && calls.prepare(service, { ...call, id: nextId() })
    if (request === undefined) continue
    yield* count(service, 1)
    yield* Effect.forkChild(Effect.ensuring(calls.make(request), count(service, -1)))
  }
})

// Compares what is stored with the collections that a release declares.

type Documents = Database["Service"]["documents"]

const pageSize = 1000
const whileUnavailable = {
  while: ({ _tag }: { readonly _tag: string }) =>
    ["Unavailable", "Ambiguous", "Overloaded"].includes(_tag),
  schedule: Schedule.spaced("200 millis")
}

/** Recognizes the end of a node whose declarations the stored data does not allow. Only its first line has no data. */
const refusalIn = (cause: string): Sighting | undefined => {
  const [, problem, cure] = /this release cannot start, because (.*?)\. ([A-Z].*)/.exec(cause) ?? []
  if (problem === undefined) return undefined
  const paths = pathsIn(cause)
  const what = `ended, because ${problem}${paths && ` at ${paths}`}`
  return { rule: "DefinitionRefused", subject: "the run", what, cure: `${cure}.` }
}

/** What a node lacks of the definitions that it declares, or that its handlers and clients have used. */
const missingIndexes = (database: Database["Service"] | undefined): Array<Sighting> =>
  (database?.missingIndexes?.now() ?? []).map(({ collection, command, what }) => ({
    rule: "IndexMissing",
    subject: `the collection ${collection}`,
    what: `lacks ${what}`,
    cure: `To add it, run: ${command}`
  }))

/** At twice as many, a mutation fails. */
const examinedMax = matchesMax / 2

/** The reads that have had to upgrade documents. Their results are right, so only a large one is a fault (DB73). */
const outdatedReads = (database: Database["Service"] | undefined): Array<Sighting> =>
  [...(database?.host?.censuses.slowReads.values() ?? [])].map((read) => ({
    rule: read.examined > examinedMax ? "OutdatedRead" : "Note",
    subject: read.handler,
    what: `reads ${read.collection} by ${read.fields.join(", ")}, which only an upgrade or a default supplies`,
    cause: `it has examined ${read.examined} documents`,
    cure: `Until the migration, no index on those fields can be used, and a mutation fails beyond ${matchesMax} documents. Filter the query by another field too, or deploy it after the migration.`
  }))

/** The documents that fit neither the schema nor one of its upgrades. */
const misfits = Effect.fnUntraced(function* (documents: Documents, definition: Collection.Any) {
  const { collection } = definition
  const all: Array<Sighting> = []
  let cursor: string | undefined
  do {
    const page = yield* Effect.retry(
      documents.read({ collection }, { limit: pageSize, cursor }),
      whileUnavailable
    )
    for (const found of page.found) {
      const misfit = yield* findMisfit(definition, found)
      if (misfit === undefined) continue
      const what = misfit.hasThrown ? "make the schema throw" : describeIssue(misfit.issue)
      const cure = "Make the field optional, give it a default, or add a Collection.upgrade."
      const subject = `documents of ${collection}`
      all.push({ rule: "DocumentMisfit", subject, what, id: String(found.document["_id"]), cure })
    }
    cursor = page.next
  } while (cursor !== undefined)
  return all
})

const describeIssue = (issue: string) =>
  issue.startsWith(upgradeFailed)
    ? "make an upgrade throw"
    : `do not match the schema at ${pathsIn(issue) || "the top level"}`
