/** One run of `Sim.check`: starts the application's nodes, and a client that plays drawn or given steps. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import { Client } from "@distri/core/Client"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import { Witness, type WriteWitness } from "@distri/functions/node/Inspection"
import * as ImpureQueries from "@distri/functions/queries/ImpureQueries"
import { Uptime } from "@distri/rpc/base/Uptime"
import * as Parts from "@distri/rpc/codec/values/Parts"
import type * as Service from "@distri/rpc/service/Service"
import { callSitesOf, placeOf } from "@distri/rpc/base/callSites"
import { findUntrackedWork } from "../kernel/platform/findUntrackedWork.ts"
import type { Machine } from "../program/Machine.ts"
import { InvalidRun } from "../program/Options.ts"
import type { SimClient } from "../program/Program.ts"
import type { World } from "../program/World.ts"
import { Calls, obstacleOf, type OnEnd, returnsData } from "./Calls.ts"
import type { App, CheckOptions, SetupAsUsers } from "./CheckOptions.ts"
import * as Coverage from "./Coverage.ts"
import { databaseOf, servicesOf, userSchemasOf } from "./declared.ts"
import { judgeError, layerReportingDefects, reusesKey } from "./defects.ts"
import { Director } from "./Director.ts"
import { drawSteps } from "./drawSteps.ts"
import { type Access, ofRules } from "./exposures/Exposure.ts"
import { isCronJob } from "./exposures/Flow.ts"
import { Watch } from "./Watch.ts"
import { setupId } from "./Memory.ts"
import { Outages } from "./Outages.ts"
import { awaitNodes, Player } from "./Player.ts"
import { QueueLimits } from "./QueueLimits.ts"
import { drawRequests, isRoute } from "./Routes.ts"
import { type Call, callsOf, type Script, type Step } from "./script/Script.ts"
import { Sharing } from "./Sharing.ts"
import { type Accounts, accountsOf, crowd } from "./signUps.ts"
import { show, type Violation } from "./Violation.ts"

/**
 * Finds the writes whose `yield*` a program has forgotten (SIM55). They fail no check, since a program may also
 * build an effect for a case that does not come. Unlike `distri dev`, a check sees all runs of a line, and so needs
 * no source.
 */
export class UnrunWrites {
  /** By the name of the write and its line. */
  private readonly hasRun = new Map<string, boolean>()

  readonly witness: WriteWitness = (name, effect, trace) => {
    // Most of these only read.
    if (name === "asSystem") return effect
    const caller = callSitesOf(trace)[1]
    const site = caller?.file ? `${name} at ${placeOf(caller).split(/[/\\]/).at(-1)}` : name
    if (!this.hasRun.has(site)) this.hasRun.set(site, false)
    return Effect.suspend(() => {
      this.hasRun.set(site, true)
      return effect
    })
  }

  get notes(): ReadonlyArray<string> {
    return [...this.hasRun].flatMap(([site, hasRun]) =>
      hasRun ? [] : `${site} was called, but never ran. Is a yield* missing?`
    )
  }
}

/** A broken rule, and the steps up to it. */
export interface Finding {
  readonly rule: string
  readonly subject: string
  readonly detail: string
  readonly script: Script
  /** The ids of the steps during which a document has changed. */
  readonly writing?: ReadonlyArray<number>
}

export interface Outcome {
  readonly coverage: Coverage.Coverage
  readonly finding?: Finding
  readonly access?: Access
  /** One for each exposure that is not accepted. They end no run, so that it finds all. */
  readonly exposed?: ReadonlyArray<Finding>
  readonly unmade?: Call | undefined
  /** What fails no check: a likely slip, or in a rehearsal what is wrong without the deploy too. */
  readonly notes?: ReadonlyArray<string>
  /** Likely mistakes that fail no check, by the query or queue that has them (FN64, AP4). */
  readonly warnings?: Readonly<Record<string, string>>
}

/** Without `steps`, they are drawn. */
export type Plan = Omit<Script, "steps"> & Partial<Script>

/**
 * If a call seems to have made a change that it must not make, a second run waits in its place. What changes there
 * too is the work of a consumer, a workflow or a timer, and the first run is repeated without blame for it.
 */
export const runScript = Effect.fnUntraced(function* (app: App, options: CheckOptions, plan: Plan) {
  const restless = new Set<string>()
  while (true) {
    const run = new Run(app, options, plan, restless)
    const outcome = yield* run.start
    const changed = run.violation?.changed
    if (changed === undefined) return outcome
    const earlier = { ...plan, steps: run.steps.slice(0, -1) }
    const control = new Run(app, options, earlier, restless, changed.withinMs)
    yield* control.start
    const excused = changed.collections.filter((name) => control.changedWhileIdle.includes(name))
    if (excused.length === 0) return outcome
    for (const name of excused) restless.add(name)
  }
})

/** Repeats a run that has stalled, and reports native work as the cause if it finds any (SIM75). */
export const diagnoseStall = Effect.fnUntraced(function* (
  app: App,
  options: CheckOptions,
  plan: Plan,
  outcome: Outcome
): Effect.fn.Return<Outcome, InvalidRun> {
  const { finding } = outcome
  if (finding?.rule !== "Stalled") return outcome
  const run = new Run(app, options, plan, new Set())
  const detail = yield* findUntrackedWork(run.start, () => run.kernel)
  return detail === undefined
    ? outcome
    : { ...outcome, finding: { ...finding, rule: "Stray", detail } }
})

/** Without the call, the timing of other work differs a little. */
const idleMarginMs = 2000
/** Small segments make a restart cheap. */
const log = { segmentBytes: 128 * 1024 }
const runMaxMs = 3_600_000

class Run extends Director {
  readonly steps: Array<Step> = []
  violation: Violation | undefined
  changedWhileIdle: ReadonlyArray<string> = []
  private readonly app: App
  private readonly options: CheckOptions
  private readonly plan: Plan
  private readonly restless: ReadonlySet<string>
  /** Set for a run that only watches, for so long, what changes after its last step. */
  private readonly idleMs: number | undefined
  private readonly sharing = new Sharing()
  private readonly outages = new Outages()
  private readonly unrun = new UnrunWrites()
  private readonly queueLimits = new QueueLimits({
    nowMs: () => this.world.kernel.nowMs + (this.world.clients[0]!.process?.wallOffsetMs ?? 0),
    state: () => latestHost(this.world)?.current(),
    report: (violation) => this.report(violation)
  })
  private readonly watch: Watch
  /** A note for each service that has reused the key of a workflow. */
  private readonly sharedKeys = new Map<string, string>()
  private readonly warnings: Record<string, string> = {}
  private calls: Calls | undefined
  private accounts: Accounts | undefined
  private notes: Iterable<string> = []
  private problem: string | undefined

  constructor(
    app: App,
    options: CheckOptions,
    plan: Plan,
    restless: ReadonlySet<string>,
    idleMs?: number
  ) {
    super()
    this.app = app
    this.options = options
    this.plan = plan
    this.restless = restless
    this.idleMs = idleMs
    this.watch = new Watch({
      accepted: options.exposures ?? {},
      memory: this.memory,
      node: () => this.world.nodes[0]!,
      host: () => latestHost(this.world),
      steps: () => this.steps.length,
      warn: this.warn,
      onChecked: () => this.world.kernel.onChecked?.()
    })
  }

  get start(): Effect.Effect<Outcome, InvalidRun> {
    const { nodes, seed } = this.plan
    return Effect.flatMap(
      this.simulate({ seed, nodes, clients: 1, fetch: this.options.fetch }),
      (report): Effect.Effect<Outcome, InvalidRun> => {
        if (this.problem !== undefined) return new InvalidRun({ problem: this.problem })
        const coverage = Coverage.merge(this.coverage, this.memory.hints)
        const notes = [...this.notes, ...this.unrun.notes, ...this.sharedKeys.values()]
        // Real I/O explains whatever else went wrong.
        const { violations } = report
        const first =
          violations.find(({ rule }) => rule === "Stray") ?? this.violation ?? violations[0]
        const { access, sightings } = this.watch
        const exposed = sightings.map(({ steps, ...sighting }) =>
          this.findingOf({ rule: "Exposure", ...sighting }, steps)
        )
        return Effect.succeed(
          first === undefined
            ? {
                coverage,
                access,
                exposed,
                unmade: this.calls?.unmade,
                notes,
                warnings: this.warnings
              }
            : { coverage, access, finding: this.findingOf(first) }
        )
      }
    )
  }

  private findingOf(
    { detail, rule, subject = "" }: { rule: string; detail: string; subject?: string },
    stepCount?: number
  ): Finding {
    const { nodes, seed } = this.plan
    const script = { seed, nodes, steps: this.steps.slice(0, stepCount) }
    const writing = this.memory.sources.flatMap(({ steps = [] }) => steps)
    return { rule, subject, detail, script, writing }
  }

  protected node(options: CloudNodeOptions) {
    const { db, handler } = this.watch.tracer.around(this.sharing.witness)
    const observers = Layer.mergeAll(
      Layer.succeed(Witness, {
        db,
        handler: this.outages.around(handler),
        write: this.unrun.witness,
        attempt: this.queueLimits.witness
      }),
      Layer.succeed(Uptime, this.uptimeMs),
      layerReportingDefects(this.report, this.warn, this.outages.hasHit),
      ImpureQueries.layer((query, text) => this.warn(`the query ${query}`, text)),
      Layer.succeed(References.TracerEnabled, false)
    )
    return Layer.provide(this.app({ ...options, log }), observers)
  }

  protected client({ nodes }: SimClient<any, any>) {
    return awaitNodes(this.world).pipe(
      Effect.andThen(Effect.provide(this.playAll(), Client.layer({ seeds: nodes }))),
      Effect.catchTag("Violation", (violation) => Effect.sync(() => this.report(violation)))
    )
  }

  /** The log's time, by which jobs are due, follows a skip only if the machines seem to have slept (RL18). */
  private readonly uptimeMs = () => {
    const { clients, kernel } = this.world
    return kernel.nowMs + ((this.accounts && clients[0]!.process?.wallOffsetMs) ?? 0)
  }

  private readonly warn = (subject: string, text: string): void => {
    this.warnings[subject] ??= `Warning: ${text}`
  }

  private readonly report = (violation: Violation): void => {
    const { detail, subject } = violation
    // Generated calls reuse their ids, and a handler that starts a workflow has no typed error to catch for that.
    if (reusesKey(violation, latestHost(this.world)?.gate.options.hasUsers))
      return void this.sharedKeys.set(subject, detail.split("\n")[0]!)
    this.violation ??= violation
    this.world.recordViolation(violation.rule, violation.detail)
  };

  protected *direct() {
    const { world } = this
    const client = world.clients[0]!
    world.internet.onFetch = this.watch.tracer.onFetch
    world.internet.onResponse = this.outages.onResponse
    yield* world.advance(runMaxMs, () => client.isDone)
    if (!world.hasFailed && !client.isDone)
      world.recordViolation("Stalled", "setup or an invariant never finishes")
  }

  private readonly playAll = Effect.fnUntraced(
    { self: this },
    function* (this: Run) {
      const { memory, options, outages, plan, sharing, watch, world } = this
      const node = world.nodes[0]!
      this.problem = findProblem(node, plan, options)
      if (this.problem !== undefined) return
      const client = yield* Client
      const calls = (this.calls = new Calls(client, memory, this.onEnd, sharing))
      const accounts = (this.accounts = accountsOf(options, node))
      if (options.signOut && !accounts)
        return void (this.problem = "the signOut option requires the signUp option")
      const player = new Player(
        { world, options, client, memory, calls, sharing, watch, outages, accounts },
        this.restless
      )
      const { oracle } = player
      this.notes = oracle.notes
      const { setup } = options
      if (Effect.isEffect(setup)) yield* player.runOption("setup", () => setup)
      let lateSetup = Effect.isEffect(setup) ? undefined : setup
      if (lateSetup && !accounts)
        return void (this.problem =
          "a setup function receives the signed-up users, so it requires accounts or the signUp option")
      yield* oracle.changes(setupId)
      const services = this.callable(servicesOf(node))
      const drawn = { ...plan, accounts, memory, users: options.users, services }
      for (const step of plan.steps ?? drawSteps(drawn)) {
        this.steps.push(step)
        yield* player.play(step)
        if (lateSetup && memory.people.length >= crowd) {
          yield* this.setUpAsUsers(player, lateSetup)
          lateSetup = undefined
        }
        // Later steps may delete a tenant.
        yield* "wait" in step ? watch.noteGrants : watch.noteNewRoles
      }
      // One gateway in two seeds is enough, and a single node is the cheaper.
      if (plan.steps === undefined && plan.nodes === 1) yield* this.tryRoutes(player)
      if (this.idleMs !== undefined) {
        this.changedWhileIdle = yield* oracle.writtenWithin(this.idleMs + idleMarginMs)
        return
      }
      yield* oracle.checkLiveResults
      yield* oracle.checkWorkflows
      if (watch.tracer.hasWork) yield* Effect.sleep(idleMarginMs)
      yield* player.changes
      yield* oracle.checkInvariants
      yield* watch.noteGrants
    },
    Effect.scoped
  )

  private readonly tryRoutes = Effect.fnUntraced(
    { self: this },
    function* (this: Run, player: Player) {
      const { names = [] } = (yield* player.openRoutes) ?? {}
      const wanted = names.filter((name) => !this.options.except?.includes(name))
      for (const step of drawRequests(wanted, this.memory)) {
        this.steps.push(step)
        yield* player.play(step)
      }
    }
  )

  private setUpAsUsers(player: Player, setup: SetupAsUsers) {
    return player
      .runOption("setup", () => setup(this.memory.users))
      .pipe(Effect.andThen(player.oracle.catchUp), Effect.andThen(player.oracle.changes(setupId)))
  }

  private readonly onEnd: OnEnd = (name, failure, result) => {
    const service = this.world.nodes[0]!.cloud.services!.get(name)!
    // A stream that a fault holds up is cut off, which is no success.
    if (!failure && Parts.of(service).output && hasFaults(this.steps.at(-1)!)) return
    this.count(Coverage.ofCall(name, failure))
    if (!failure && returnsData(service) && !Coverage.hasData(result))
      this.count(Coverage.ofEmptyResult(name))
    if (failure === undefined || this.steps.some(hasFaults)) return
    const violation = judgeError(service, failure.error, this.options.mayWait ?? [])
    const isNoted = violation?.rule === "Defect" && this.sharedKeys.has(name)
    if (violation !== undefined && !isNoted) this.report(violation)
  }

  /** Enters all services into the coverage, so that it names those that are never called too. */
  private callable(services: ReadonlyArray<Service.Any>) {
    const { except = [] } = this.options
    return services.filter((service) => {
      if (except.some((each) => Object(each)._tag === service._tag)) return false
      const obstacle = obstacleOf(service)
      const endings = obstacle === undefined ? {} : { [obstacle]: 0 }
      this.count({ [service._tag]: endings })
      return obstacle === undefined
    })
  }
}

/** A job may run while some nodes are down. */
const latestHost = ({ nodes }: World) =>
  nodes
    .flatMap((node) => (node.cloud.context ? [databaseOf(node).host!] : []))
    .toSorted((a, b) => b.current().index - a.current().index)[0]

const hasFaults = (step: Step) => "together" in step && !!step.faults?.length

const findProblem = (
  node: Machine,
  { steps = [] }: Plan,
  { exposures = {}, users = [] }: CheckOptions
) => {
  const { services } = node.cloud
  if (services === undefined)
    return "app makes no CloudNode; it must return CloudNode.layer(Services, options), with its handlers"
  const schemas = userSchemasOf(node)
  const misfit = users.find((user) => !schemas.some((schema) => Schema.is(schema)(user)))
  if (misfit !== undefined)
    return `${show(misfit)} in the users option does not match the User schema of any service`
  const unoffered = Object.keys(exposures).find(
    (name) => name !== ofRules && !isRoute(name) && !isCronJob(name) && !services.has(name)
  )
  if (unoffered !== undefined)
    return `the option exposures names ${unoffered}, which the node does not offer; correct or remove it`
  const unknown = steps.flatMap(callsOf).find(({ call }) => !services.has(call))
  return unknown && `the option replay calls ${unknown.call}, which the node does not offer`
}
