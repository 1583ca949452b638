/**
 * Takes users who have signed up to the services that only a sequence of calls opens (SIM49).
 *
 * When a service first succeeds, the services that have made and changed its document are kept as its *sequence*:
 * `Invite, Accept`. An *episode* runs one again, perhaps with another call in between, and goes on with calls about
 * what it has changed or deleted. A run keeps only its own sequences, so that its seed alone repeats it.
 */
import type * as Service from "@distri/core/rpc/Service"
import type { Random } from "../random/Random.ts"
import type { Caller } from "./Caller.ts"
import { writes } from "./Calls.ts"
import type { Memory, Source } from "./Memory.ts"
import type { Call, Step } from "./Script.ts"
import { crowd, names } from "./signUps.ts"

interface Parts {
  readonly random: Random
  readonly memory: Memory
  readonly caller: Caller
  readonly services: ReadonlyArray<Service.Any>
  readonly nextId: () => number
}

/** What a run has learnt about a service. */
interface Lead {
  readonly service: Service.Any
  readonly successes: Array<Call>
  /** Of its first success, and until then of its latest try. */
  sequence: ReadonlyArray<Lead>
  /** Those whose ids that call had. */
  collections: ReadonlyArray<string | undefined>
  tries: number
  /** Whether that call took up what another user had made, as an invitation. Such sequences bring people together. */
  isHandover?: boolean
  endsSessions?: boolean
}

type Steps<A = void> = Generator<Step, A>

const sequenceMax = 6
const triesMax = 3

export class Explorer {
  private readonly parts: Parts
  private readonly leads: ReadonlyArray<Lead>
  private readonly newcomers = [...names]
  /** The documents that the latest write of this episode has changed. */
  private subject: ReadonlyArray<Source> = []

  constructor(parts: Parts) {
    this.parts = parts
    this.leads = parts.services.map((service) => ({
      service,
      sequence: [],
      collections: [],
      successes: [],
      tries: 0
    }))
  }

  /** Tries each service. Programs tend to list first those that others depend on. */
  *begin(): Steps {
    yield* this.signUp()
    for (const lead of this.leads) {
      yield* this.reach(lead)
      if (lead.successes.length === 0) yield* this.repeat(lead)
      if (lead.isHandover) for (let times = 0; times < 2; times++) yield* this.repeat(lead)
    }
  }

  *episode(): Steps {
    const { random } = this.parts
    yield* this.signUp()
    const kept = this.leads.filter(
      ({ endsSessions, service, successes }) =>
        !endsSessions && (writes(service) || successes.length === 0)
    )
    const handovers = kept.filter(({ isHandover }) => isHandover)
    yield* this.repeat(this.rarest(handovers.length > 0 && random.chance(0.2) ? handovers : kept))
    for (let left = random.integer(2, 5); left > 0; left--) yield* this.attempt(this.follower())
  }

  /** By now all may be colleagues. So a newcomer, and one of them, try each service on the documents of others. */
  *intrude(): Steps {
    const { caller, memory, nextId, random } = this.parts
    yield* this.signUp(memory.signedIn.length + 1)
    const isCurrent = ({ payload }: Call) =>
      memory.documentsIn(payload).some(({ isDeleted }) => !isDeleted)
    for (const { endsSessions, service, successes } of this.leads)
      for (const intruder of [memory.signedIn.at(-1), random.pick(memory.signedIn)]) {
        const call = random.pick(successes.filter(isCurrent)) ?? caller.draw(service)
        if (intruder && call && !endsSessions && memory.makerOf({ call }))
          yield { ...call, id: nextId(), user: { $user: intruder.person } }
      }
  }

  /** Signs somebody out, who then repeats a call of each service. */
  *signOut(): Steps {
    const { memory, nextId, random } = this.parts
    const name = random.pick(memory.signedIn)?.person
    if (name === undefined) return
    yield { signOut: name }
    for (const { successes } of this.leads) {
      const call = successes.findLast((each) => memory.makerOf({ call: each }) === name)
      if (call !== undefined) yield { ...call, id: nextId() }
    }
  }

  /** Such a service is seldom called, since its user is lost with all that they own. */
  endsSessions(service: Service.Any): boolean {
    return this.leads.some((lead) => lead.service === service && lead.endsSessions)
  }

  /** Also replaces those whose sessions have ended. */
  private *signUp(count = crowd): Steps {
    const { memory, nextId } = this.parts
    while (memory.signedIn.length < count && this.newcomers.length > 0)
      yield { id: nextId(), signUp: this.newcomers.shift()! }
  }

  private *repeat(goal: Lead | undefined): Steps {
    const { random } = this.parts
    const { sequence = [] } = goal ?? {}
    this.subject = []
    // Without its beginning, it works on a document that has a past. Many new tenants would all stay small.
    const isWhole =
      goal?.isHandover ||
      random.chance(sequence.length > 2 || sequence[0]?.collections.length ? 0.5 : 0.2)
    for (const lead of isWhole
      ? sequence
      : sequence.slice(-1 - random.below(sequence.length - 1))) {
      if (this.subject.length > 0 && random.chance(0.15)) yield* this.attempt(this.follower())
      yield* this.reach(lead)
    }
  }

  private *reach(lead: Lead): Steps {
    for (let tries = 0; tries < triesMax; tries++) if (yield* this.attempt(lead)) return
  }

  /** Makes a call about the subject: alone or in a race. Returns whether it has succeeded. */
  private *attempt(lead: Lead): Steps<boolean> {
    const { caller, memory, nextId, random } = this.parts
    const { service } = lead
    const draw = (of: Service.Any) => caller.draw(of, 0.25, this.subject)
    let drawn = draw(service)
    if (drawn && lead.isHandover && !this.isOfAnother(drawn)) drawn = draw(service)
    lead.tries++
    if (drawn === undefined) return false
    const call = { ...drawn, id: nextId() }
    const about = memory.documentsIn(call.payload)
    const sessions = memory.signedIn.length
    const isRace = lead.successes.length > 0 && random.chance(0.12)
    const rival = isRace && (random.chance(0.5) ? drawn : draw(this.follower().service))
    const step = rival ? { together: [call, { ...rival, id: nextId() }], id: nextId() } : call
    yield step
    if (lead.successes.length === 0 && (about.length > 0 || lead.sequence.length === 0)) {
      lead.sequence = [...this.pastOf(about), lead].slice(-sequenceMax)
      lead.collections = about.map(({ collection }) => collection)
    }
    if (memory.callWithId(call.id) === undefined) return false
    lead.successes.push(call)
    if (!writes(service)) return true
    lead.isHandover ??= this.isOfAnother(call)
    lead.endsSessions ||= !rival && memory.signedIn.length < sessions
    const changed = memory.sources.filter(({ steps }) => steps?.at(-1) === step.id)
    if (changed.length > 0) this.subject = changed
    if (changed.length > 0 && lead.successes.length <= 2) yield* this.pressOn()
    if (!lead.endsSessions) yield* this.echo(service, drawn)
    return true
  }

  /** A document in a new state may open a service that has only failed so far. */
  private *pressOn(): Steps {
    const closed = this.leads.filter(({ successes, tries }) => tries > 0 && successes.length === 0)
    const fitting = closed.filter(
      (lead) => lead.collections.length === 0 || this.takesSubject(lead)
    )
    for (const lead of this.parts.random.sample(fitting, 8))
      if (lead.successes.length === 0) yield* this.attempt(lead)
  }

  private readonly takesSubject = ({ collections }: Lead): boolean =>
    this.subject.some(({ collection }) => collections.includes(collection));

  /** At times repeats a call: once, as somebody else, or so often that a page fills. */
  private *echo(service: Service.Any, call: Call): Steps {
    const { caller, nextId, random } = this.parts
    const times = random.chance(0.02) ? 12 : random.chance(0.1) ? 1 : 0
    for (let left = times; left > 0; left--) yield { ...call, id: nextId() }
    const other = random.chance(0.15) && caller.withUser(service, call)
    if (other) yield { ...other, id: nextId() }
  }

  private isOfAnother(call: Call): boolean {
    const { memory } = this.parts
    const makers = memory.documentsIn(call.payload).flatMap((each) => memory.makerOf(each) ?? [])
    return makers.length > 0 && !makers.includes(memory.makerOf({ call })!)
  }

  /** The services that have written the youngest of these documents. */
  private pastOf(documents: ReadonlyArray<Source>): ReadonlyArray<Lead> {
    const [steps = []] = documents.map((each) => each.steps!).toSorted((a, b) => b[0]! - a[0]!)
    const tags = new Set(steps.map((id) => this.parts.memory.callWithId(id)?.call))
    return [...tags].flatMap((tag) => this.leads.filter(({ service }) => service._tag === tag))
  }

  /** Mostly a service that takes the id of the subject. */
  private follower(): Lead {
    const open = this.leads.filter(({ endsSessions }) => !endsSessions)
    const fitting = open.filter(this.takesSubject)
    const isFitting = fitting.length > 0 && this.parts.random.chance(0.6)
    return this.rarest(isFitting ? fitting : open) ?? this.leads[0]!
  }

  /** Of two, that which has succeeded less. Tries count a little, or a hopeless one would take them all. */
  private rarest(leads: ReadonlyArray<Lead>): Lead | undefined {
    const wear = ({ successes, tries }: Lead) => successes.length + tries / 3
    return this.parts.random.sample(leads, 2).toSorted((a, b) => wear(a) - wear(b))[0]
  }
}
