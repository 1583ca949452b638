/** Watches one run for calls that reach past the rules of their caller, and notes whom the rules let in. */
import type { FunctionHost } from "@distri/core/database/node/FunctionHost"
import type { Caller } from "@distri/core/unstable/functions/node/Inspection"
import * as Service from "@distri/core/rpc/Service"
import type { State } from "@distri/store/state/State"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Machine } from "../../program/Machine.ts"
import type { Answer, Request } from "../Calls.ts"
import { servicesOf } from "../declared.ts"
import * as Json from "../json.ts"
import type { Memory } from "../Memory.ts"
import { show } from "../Violation.ts"
import { allOf, leavesIn, Links, seatsIn } from "./documents.ts"
import * as Exposure from "./Exposure.ts"
import {
  type Breach,
  type Case,
  findAdmitted,
  findBorrowed,
  findShown,
  findTrusted,
  findWritten,
  isWrite
} from "./judge.ts"
import { Rights } from "./Rights.ts"
import { type Trace, Tracer, type Use } from "./Trace.ts"

/** The first call of a run with an exposure that is not accepted. */
export interface Sighting {
  readonly subject: string
  readonly detail: string
  /** How many steps the run had begun. */
  readonly steps: number
}

interface Parts {
  readonly accepted: Exposure.Accepted
  readonly memory: Memory
  readonly node: () => Machine
  /** That of the node which has applied the most. Undefined while none runs. */
  readonly host: () => FunctionHost | undefined
  readonly steps: () => number
}

/** A job's write that has not shown by then was not committed. */
const commitMaxMs = 2000

export class Watch {
  readonly sightings: Array<Sighting> = []
  readonly tracer: Tracer
  private readonly parts: Parts
  private readonly judged = new WeakSet<Use>()
  /** Each by its JSON. */
  private readonly exposures = new Map<string, Exposure.Exposure>()
  private readonly grants = new Map<string, Exposure.Grant>()
  private readonly roles = new Set<unknown>()
  private readonly userIds = new Set<string>()

  constructor(parts: Parts) {
    this.parts = parts
    this.tracer = new Tracer(parts.host)
  }

  get access(): Exposure.Access {
    return { exposures: [...this.exposures.values()], grants: [...this.grants.values()] }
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
      const { isClosed, ruled } = host.gate.options
      // What is no service of the node is a route.
      const hasCaller =
        Service.optionsOf(request.service).user !== undefined ||
        !services!.has(request.service._tag) ||
        (exposed?.has(request.service._tag) ?? true)
      if (!hasCaller || (ruled.size === 0 && !isClosed)) return yield* calling
      if (request.user) this.userIds.add(request.user.id)
      const trace: Trace = { request, before: host.current(), uses: [], passedOn: [] }
      this.tracer.current = trace
      const answer = yield* calling
      this.tracer.current = undefined
      trace.after = this.parts.host()!.current()
      const isDone = answer !== undefined && "result" in answer
      // A mutation that has failed has written nothing.
      if (!isDone) for (const use of trace.uses) this.judged.add(use)
      const of = this.caseOf(trace)
      const seen = leavesIn(isDone ? valueOf() : answer?.error)
      this.noteAll(of, yield* findShown(of, seen), answer)
      if (isDone) this.noteAll(of, yield* findAdmitted(of))
      if (isDone) this.noteAll(of, yield* findBorrowed(of, seen), answer)
      yield* this.judgeWrites
      return answer
    }
  )

  /** Judges what calls, and the work that they have started, have written or taken on trust since the last time. */
  readonly judgeWrites = Effect.gen({ self: this }, function* () {
    const { grown } = this.tracer
    const traces = [...grown].filter(({ after }) => after !== undefined)
    for (const trace of traces) {
      grown.delete(trace)
      const due = trace.uses.filter((use) => (isWrite(use) || use.isLate) && !this.judged.has(use))
      // A write under the caller's rules can only copy what some other use has read.
      if (due.length === 0 || trace.uses.every(({ isRuled }) => isRuled)) continue
      const of = this.caseOf(trace)
      for (const use of due) {
        if (!isWrite(use)) {
          this.noteAll(of, use.isRuled ? [] : yield* findTrusted(of, use))
          this.judged.add(use)
          continue
        }
        const now = this.parts.host()!.current()
        const breaches = yield* findWritten(of, use, now)
        if (breaches) this.noteAll(of, breaches)
        // The commit of a call has ended with the call.
        const mayCommit = use.isLate && now.time - use.state.time < commitMaxMs
        if (breaches === undefined && mayCommit) grown.add(trace)
        else this.judged.add(use)
      }
    }
  })

  /** Asks the rules about each user who has signed up, and each document. */
  readonly noteGrants = Effect.gen({ self: this }, function* () {
    const host = this.parts.host()!
    const state = host.current()
    const links = this.linksAt(state)
    const documents = allOf(state).filter(({ collection }) =>
      host.gate.options.ruled.has(collection)
    )
    for (const caller of this.callers()) {
      const rights = new Rights(host, state, caller, links)
      for (const located of documents)
        for (const use of ["read", "write"] as const) {
          const may = yield* rights.allow(use, located)
          const audience = may
            ? links.audienceOf(caller.user as never, located.document)
            : undefined
          const { collection, document } = located
          const grant = { collection, use, audience }
          this.grants.set(JSON.stringify(grant), grant)
          if (audience === undefined || !links.isForeign(audience, document)) continue
          const verb = use === "read" ? "shows" : "changes"
          const why = `since the rule ${use} allows that in a tenant where they have no role`
          this.note(Exposure.ofRules, { verb, target: collection, document }, audience, why)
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

  private linksAt(state: State) {
    return new Links(state, [...this.userIds, ...this.parts.memory.users.map(({ id }) => id)])
  }

  /** Most calls keep within the rules, and need no rights. */
  private caseOf(trace: Trace): Case {
    const { service, user } = trace.request
    const caller = { kind: Service.optionsOf(service).user?.key, user }
    const made = new Map<State, Rights>()
    const rightsAt = (state: State) => {
      if (!made.has(state))
        made.set(state, new Rights(this.parts.host()!, state, caller, this.linksAt(state)))
      return made.get(state)!
    }
    return {
      trace,
      get before() {
        return rightsAt(trace.before)
      },
      get after() {
        return rightsAt(trace.after!)
      }
    }
  }

  private noteAll(of: Case, breaches: ReadonlyArray<Breach>, answer?: Answer): void {
    const { service, user } = of.trace.request
    const got = answer ? `\nThe answer: ${show(Object.values(answer)[0])}` : ""
    for (const breach of breaches) {
      const audience = of.before.links.audienceOf(user, breach.document)
      this.note(service._tag, breach, audience, `whose rules do not allow that${got}`)
    }
  }

  private note(service: string, { document, target, verb }: Breach, audience: string, why: string) {
    const isAccepted = Exposure.accepts(this.parts.accepted, service, verb, target)
    const exposure = { service, verb, target, audience, isAccepted }
    this.exposures.set(JSON.stringify(exposure), exposure)
    const subject = `${service} ${verb} ${target}`
    if (isAccepted || this.sightings.some((each) => each.subject === subject)) return
    const whom = `${verb === "shows" ? "to" : "for"} ${audience}`
    const detail = `${subject} ${whom}, ${why}\nThe document: ${show(document)}`
    this.sightings.push({ subject, detail, steps: this.parts.steps() })
  }
}
