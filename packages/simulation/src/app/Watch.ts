/** Watches one run for calls that reach past the rules of their caller, and notes whom the rules let in. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import type { Caller } from "@distri/functions/node/Inspection"
import { judgeCaller } from "@distri/rpc/request/Access"
import * as Service from "@distri/rpc/service/Service"
import type { State } from "@distri/store/state/State"
import type { Machine } from "../program/Machine.ts"
import type { Answer } from "./Calls.ts"
import type { Request } from "./script/Script.ts"
import { servicesOf } from "./declared.ts"
import * as Json from "./json.ts"
import type { Memory } from "./Memory.ts"
import { show } from "./Violation.ts"
import { findControlled } from "./exposures/controls.ts"
import { allOf, type Leaf, leavesIn, Links, seatsIn } from "./exposures/documents.ts"
import * as Exposure from "./exposures/Exposure.ts"
import { callerOf, type Flow, usesOf } from "./exposures/Flow.ts"
import type { Breach, Case } from "./exposures/Exposure.ts"
import { findAdmitted, findComputed, findShown, findTrusted, findWritten } from "./judge.ts"
import { isWrite } from "./exposures/uses.ts"
import { MixWatch } from "./MixWatch.ts"
import { recordedBy, Rights } from "./exposures/Rights.ts"
import { brief } from "./exposures/texts.ts"
import { findUnread } from "./exposures/unread.ts"
import { isPlain, type Trace, Tracer, type Use } from "./exposures/Trace.ts"

/** The first call of a run with an exposure that is not accepted. */
export interface Sighting {
  readonly subject: string
  readonly detail: string
  /** How many steps the run had begun. */
  readonly steps: number
}

interface Noted {
  readonly exposure: Exposure.Exposure
  readonly sighting: Sighting
  /** Of a mix: the fields that have its value. */
  readonly sources: ReadonlyArray<string>
}

interface Parts {
  readonly accepted: Exposure.Accepted
  readonly memory: Memory
  readonly node: () => Machine
  /** That of the node which has applied the most. Undefined while none runs. */
  readonly host: () => FunctionHost | undefined
  readonly steps: () => number
  readonly warn: (subject: string, text: string) => void
  /** Shows that the analysis makes progress, although simulated time stands still. */
  readonly onChecked: () => void
}

/** A job's write that has not shown by then was not committed. */
const commitMaxMs = 2000
const linksMax = 16

/** Whether a service admits no client key, whatever its name, and has no route by which a gateway would serve it. */
const isForOperators = (service: Service.Any): boolean => {
  const options = Service.optionsOf(service)
  let readsKey = false
  const client = new Proxy(
    {},
    { get: (_, name) => (name === "_tag" ? "Client" : void (readsKey = true)) }
  )
  const denial = judgeCaller(Service.callersOf(options), { identity: client as never }, () => {})
  return denial !== undefined && !readsKey && options.http === undefined
}

export class Watch {
  readonly tracer: Tracer
  private readonly parts: Parts
  private readonly rights = new WeakMap<Trace, Map<State, Rights>>()
  private readonly mixes: MixWatch
  /** Those of the latest few states. */
  private readonly links = new Map<State, Links>()
  /** Each by its JSON. */
  private readonly noted = new Map<string, Noted>()
  private readonly pastCallers = new Map<string, Caller>()
  private readonly grants = new Map<string, Exposure.Grant>()
  /** By user: the values that they have sent to plain handlers. */
  private readonly sent = new Map<string | undefined, Array<Leaf>>()
  private readonly roles = new Set<unknown>()
  private readonly userIds = new Set<string>()

  constructor(parts: Parts) {
    this.parts = parts
    this.tracer = new Tracer(parts.host, (state) => this.linksAt(state))
    this.mixes = new MixWatch({
      accepted: parts.accepted,
      warn: parts.warn,
      linksAt: (state) => this.linksAt(state),
      rightsAt: (state, caller) => this.rightsAt(state, caller),
      callers: () => [...this.callers(), ...this.otherCallers()]
    })
  }

  get access(): Exposure.Access {
    const exposures = this.standing.map(({ exposure }) => exposure)
    return Exposure.merge({ exposures, grants: [...this.grants.values()] })
  }

  get sightings(): ReadonlyArray<Sighting> {
    const all = this.standing.flatMap(({ exposure, sighting }) =>
      exposure.isAccepted ? [] : [sighting]
    )
    return all.filter((each) => each === all.find(({ subject }) => subject === each.subject))
  }

  private get standing(): ReadonlyArray<Noted> {
    return [...this.noted.values()].filter(({ sources }) => !this.mixes.isPublic(sources))
  }

  /** Makes a call while no other is under way. `valueOf` gives its result as the caller has it. */
  readonly during = Effect.fnUntraced(
    { self: this },
    function* (
      this: Watch,
      request: Request,
      calling: Effect.Effect<Answer>,
      valueOf: () => unknown
    ) {
      const host = this.parts.host()!
      const { exposed, services } = this.parts.node().cloud
      // What is no service of the node is a route.
      const hasCaller =
        Service.optionsOf(request.service).user !== undefined ||
        !services!.has(request.service._tag) ||
        (exposed?.has(request.service._tag) ?? !isForOperators(request.service))
      if (!hasCaller || !host.gate.options.hasUsers) return yield* calling
      const lists = { uses: [], controls: [], dependences: [] }
      const trace: Trace = { request, before: host.current(), ...lists }
      const flow = (this.tracer.current = this.begin(trace))
      const answer = yield* calling
      this.tracer.current = undefined
      trace.after = this.parts.host()!.current()
      const isDone = answer !== undefined && "result" in answer
      // A mutation that has failed has written nothing.
      if (!isDone) this.forgetWrites(flow)
      const of = this.caseOf(trace)
      const seen = leavesIn(isDone ? valueOf() : answer?.error)
      const cached = isPlain(request.service)
        ? findUnread(of, seen, this.mixes.marks, this.sent.get(request.user?.id)!)
        : []
      const shown = [...(yield* findShown(of, seen, cached)), ...(yield* findComputed(of, seen))]
      this.noteAll(of, shown, { answer })
      const meant = shown.filter(({ target }) =>
        Exposure.accepts(this.parts.accepted, flow.name, "shows", target)
      )
      for (const each of meant)
        this.mixes.noteShown(flow, each, of.before.links.audienceOf(request.user, each.document))
      // One report of an answer is enough.
      if (meant.length === shown.length)
        this.tracer.emit({ flow, kind: "answer", place: "the answer", leaves: seen })
      if (isDone) this.noteAll(of, yield* findAdmitted(of))
      yield* this.judgeWrites
      return answer
    }
  )

  private begin(trace: Trace): Flow {
    const { payload, service, user } = trace.request
    if (user && !this.userIds.has(user.id)) this.links.clear()
    if (user) this.userIds.add(user.id)
    const caller = callerOf(trace)
    if (user) this.pastCallers.set(JSON.stringify([caller.kind, user.id]), caller)
    const given = leavesIn(payload)
    this.mixes.marks.learn(given)
    if (!this.sent.has(user?.id)) this.sent.set(user?.id, [])
    if (isPlain(service)) this.sent.get(user?.id)!.push(...given)
    return { name: service._tag, trace, given, state: trace.before, uses: [] }
  }

  private forgetWrites(flow: Flow): void {
    const { outputs, unjudged } = this.tracer
    for (const use of flow.uses) unjudged.delete(use)
    // A plain handler's signal or cancellation takes effect at once.
    if (!isPlain(flow.trace!.request.service)) flow.trace!.controls.length = 0
    for (const each of outputs)
      if (each.flow === flow && each.kind !== "request") outputs.delete(each)
  }

  /** Judges what calls, and the work that they have started, have written or taken on trust since the last time. */
  readonly judgeWrites = Effect.gen({ self: this }, function* () {
    const { grown, unjudged } = this.tracer
    for (const trace of [...grown].filter(({ after }) => after !== undefined)) {
      grown.delete(trace)
      for (const control of trace.controls.splice(0))
        this.noteAll(this.caseOf(trace), yield* findControlled(this.caseOf(trace), control))
    }
    for (const use of [...unjudged].filter(({ flow }) => flow.trace!.after !== undefined)) {
      this.parts.onChecked()
      if (yield* this.judgeUse(use)) unjudged.delete(use)
    }
    for (const output of this.tracer.outputs) {
      const { name, parent, trace, uses, work } = output.flow
      this.tracer.outputs.delete(output)
      this.parts.onChecked()
      const isFunction = trace && !parent && !isPlain(trace.request.service)
      if (isFunction && uses.every(({ isRuled }) => isRuled)) continue
      if (seatsIn(output.state).length === 0) continue
      for (const leak of yield* this.mixes.judge(output)) {
        const example = `${trace ? describeCall(trace) : name}${work ? `, through ${work}` : ""}: ${leak.how}`
        this.note(name, leak, "another tenant", `as in ${example}`, example, leak.sources)
      }
    }
  })

  /** Returns false for a write that may yet be committed. */
  private readonly judgeUse = Effect.fnUntraced({ self: this }, function* (this: Watch, use: Use) {
    const trace = use.flow.trace!
    const of = this.caseOf(trace, [...new Set([...trace.uses, ...usesOf(use.flow)])])
    // A write under the caller's rules can only copy what some other use has read.
    if (of.uses.every(({ isRuled }) => isRuled)) return true
    if (!isWrite(use)) {
      this.noteAll(of, use.isRuled ? [] : yield* findTrusted(of, use), { flow: use.flow })
      return true
    }
    const now = this.parts.host()!.current()
    const breaches = yield* findWritten(of, use, now)
    if (breaches) this.noteAll(of, breaches, { flow: use.flow })
    // The commit of a call has ended with the call.
    return breaches !== undefined || !use.isLate || now.time - use.state.time >= commitMaxMs
  })

  /** Asks the rules about each user who has signed up or called, and each document. */
  readonly noteGrants = Effect.gen({ self: this }, function* () {
    const host = this.parts.host()!
    const state = host.current()
    const links = this.linksAt(state)
    const documents = allOf(state).filter(({ collection }) =>
      host.gate.options.ruled.has(collection)
    )
    const [signedUp, others] = [this.callers(), this.otherCallers()]
    for (const caller of [...signedUp, ...others]) {
      const rights = new Rights(host, state, caller, links)
      for (const located of documents)
        for (const use of ["read", "write"] as const) {
          this.parts.onChecked()
          const may = yield* rights.allowItself(use, located)
          const audience = may
            ? links.audienceOf(caller.user as never, located.document)
            : undefined
          const { collection, document } = located
          const grant = { collection, use, audience }
          this.grants.set(JSON.stringify(grant), grant)
          // A user who has not signed up may be a moderator.
          if (others.includes(caller)) continue
          if (audience === undefined || !links.isForeign(audience, document)) continue
          const verb = use === "read" ? "shows" : "changes"
          const why = `since the rule ${use} allows that in a tenant where they have no role`
          const example = `${audience} may ${use} ${collection} ${brief(document)}`
          this.note(
            Exposure.ofRules,
            { verb, target: collection, document },
            audience,
            why,
            example
          )
        }
    }
  })

  /** A role may not last until the end of a run. */
  readonly noteNewRoles = Effect.suspend(() => {
    const known = this.roles.size
    for (const { role } of seatsIn(this.parts.host()!.current())) this.roles.add(role)
    return this.roles.size > known ? this.noteGrants : Effect.void
  })

  private callers(): ReadonlyArray<Caller> {
    const { memory, node } = this.parts
    const kinds = new Set(servicesOf(node()).flatMap((each) => Service.optionsOf(each).user ?? []))
    const signedUp = memory.signedIn.map(({ person }) => memory.resolve({ $user: person }))
    return [...kinds].flatMap(({ key: kind, schema }) => [
      { kind, user: undefined },
      ...signedUp
        .flatMap((json) => Option.toArray(Json.decode(schema, json)))
        .map((user) => ({ kind, user }))
    ])
  }

  /** Those who have called without signing up, or have signed out since. */
  private otherCallers(): ReadonlyArray<Caller> {
    const ids = new Set(this.callers().map(({ user }) => Object(user).id))
    return [...this.pastCallers.values()].filter(({ user }) => !ids.has(Object(user).id))
  }

  private linksAt(state: State): Links {
    const { links, parts, userIds } = this
    if (links.size > linksMax) links.clear()
    if (!links.has(state))
      links.set(state, new Links(state, [...userIds, ...parts.memory.users.map(({ id }) => id)]))
    return links.get(state)!
  }

  private rightsAt(state: State, caller: Caller): Rights {
    return new Rights(this.parts.host()!, state, caller, this.linksAt(state))
  }

  /** Most calls keep within the rules, and need no rights. */
  private caseOf(trace: Trace, uses: Case["uses"] = trace.uses): Case {
    const made = this.rights.get(trace) ?? new Map<State, Rights>()
    this.rights.set(trace, made)
    const rightsAt = (state: State) => {
      if (!made.has(state)) made.set(state, this.rightsAt(state, callerOf(trace)))
      return made.get(state)!
    }
    return {
      trace,
      uses,
      get before() {
        return rightsAt(trace.before)
      },
      get after() {
        return rightsAt(trace.after!)
      }
    }
  }

  private noteAll(
    of: Case,
    breaches: ReadonlyArray<Breach>,
    { answer, flow }: { answer?: Answer; flow?: Flow } = {}
  ): void {
    const through = flow?.work ? `, through ${flow.work}` : ""
    const { service, user } = of.trace.request
    const got = answer ? `\nThe response: ${show(Object.values(answer)[0])}` : ""
    for (const breach of breaches) {
      const audience = of.before.links.audienceOf(user, breach.document)
      const { document, target, value = document, verb } = breach
      const example = `${describeCall(of.trace)}${through}: ${verb} ${target} ${brief(value)}`
      const source = recordedBy(this.parts.host()!, target.split(".")[0]!)
      const why =
        source && verb === "shows"
          ? `who may not read its document in ${source}, so the rules of this history must not allow that`
          : verb === "controls"
            ? "whom the handler must authorize first, since no rule protects queues and workflows"
            : "whose rules do not allow that"
      this.note(
        service._tag,
        breach,
        audience,
        why + (flow?.work ? `. It happens in ${flow.work}` : "") + got,
        example
      )
    }
  }

  private note(
    service: string,
    { document, target, verb }: Breach,
    audience: string,
    why: string,
    example: string,
    sources: Noted["sources"] = []
  ) {
    const subject = `${service} ${verb} ${target}`
    const key = JSON.stringify([subject, audience, ...new Set(sources)])
    if (this.noted.has(key)) return
    const isAccepted = Exposure.accepts(this.parts.accepted, service, verb, target)
    const whom = `${verb === "shows" ? "to" : "for"} ${audience}`
    const detail = `${subject} ${whom}, ${why}\nThe document: ${brief(document, 400)}`
    this.noted.set(key, {
      exposure: { service, verb, target, audience, isAccepted, example },
      sighting: { subject, detail, steps: this.parts.steps() },
      sources
    })
  }
}

const describeCall = ({ request: { call, payload, user } }: Trace) =>
  `${Object(call.user).$user ?? user?.id ?? "a visitor"} calls ${call.call}(${brief(payload)})`
