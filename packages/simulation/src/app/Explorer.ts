/**
 * Takes users who have signed up to the services that only a sequence of calls opens (SIM49).
 *
 * When a service first succeeds, the services that have made and changed its document are kept as its *sequence*:
 * `Invite, Accept`. An *episode* runs one again, perhaps with another call in between, and goes on with calls about
 * what it has changed or deleted. A run keeps only its own sequences, so that its seed alone repeats it.
 *
 * Two tenants get documents of every kind (SIM62), on which others then intrude (SIM63). A service that destroys
 * a tenant is held back until that is done (SIM64).
 */
import * as DateTime from "effect/DateTime"
import type * as Service from "@distri/rpc/service/Service"
import type { Random } from "../random/Random.ts"
import { type Caller, isIdName } from "./Caller.ts"
import { returnsData, writes } from "./Calls.ts"
import { intrusions } from "./intrusions.ts"
import { documentsOf, isOfAnother, type Lead, needsOf, pastOf } from "./Lead.ts"
import { isTime, type Memory, nameOf, type Source, type Value } from "./Memory.ts"
import { repeatRatioOf } from "./repeats.ts"
import { type Call, leavesOf, type Step } from "./script/Script.ts"
import { crowd, names } from "./signUps.ts"
import {
  above,
  isDestructive,
  isSweep,
  lonerOf,
  mayDestroy,
  type Tenant,
  tenantsOf
} from "./tenants.ts"

interface Parts {
  readonly random: Random
  readonly memory: Memory
  readonly caller: Caller
  readonly services: ReadonlyArray<Service.Any>
  readonly nextId: () => number
  /** How often in a row a seed may wait for jobs to write missing documents. */
  readonly waitsMax: number
}

type Steps<A = void> = Generator<Step, A>

const sequenceMax = 6
const triesMax = 3
/** Enough for each day of the week. */
const searchesMax = 7
const dayMs = 86_400_000

export class Explorer {
  private readonly parts: Parts
  private readonly leads: ReadonlyArray<Lead>
  private readonly newcomers = [...names]
  /** The documents that the latest write of this episode has changed. */
  private subject: ReadonlyArray<Source> = []
  /** In the order of their first success, in which each finds what it needs. */
  private readonly opened: Array<Lead> = []
  /** The ids of its waits for jobs. */
  private readonly waits = new Set<number>()
  private isLate = false

  constructor(parts: Parts) {
    this.parts = parts
    this.leads = parts.services.map((service) => ({
      service,
      sequence: [],
      collections: [],
      needs: [],
      makes: new Set(),
      successes: [],
      tries: 0
    }))
  }

  /** Tries each service. Programs tend to list first those that others depend on. */
  *begin(): Steps {
    yield* this.signUp()
    for (const lead of this.leads) {
      const [tenant] = tenantsOf(this.parts.memory)
      if (!(tenant && (yield* this.reachIn(tenant.id, lead, 1)))) yield* this.reach(lead)
      if (lead.successes.length === 0) yield* this.repeat(lead)
      if (lead.isHandover) for (let times = 0; times < 2; times++) yield* this.repeat(lead)
    }
    yield* this.furnish(false)
    yield* this.awaitJobs()
  }

  /**
   * Lets jobs and schedules write their documents, and tries again what has found none (SIM80). A longer wait could
   * expire the other documents.
   */
  private *awaitJobs(): Steps {
    const { memory, nextId, waitsMax } = this.parts
    for (let waits = 1; ; waits++) {
      const [id, withinMs] = [nextId(), Math.min(dayMs, Math.floor(sessionsLastMs(memory) / 3))]
      yield { id, wait: "jobs", withinMs }
      this.waits.add(id)
      if (!memory.documents.some(({ steps }) => steps!.at(-1) === id)) return
      for (const tenant of this.rivals())
        for (const lead of this.leads.filter(isUnreached)) yield* this.reachIn(tenant.id, lead)
      if (waits === waitsMax || !(yield* this.provokeJobs())) return
    }
  }

  /** Adds documents whose jobs may write what is still missing. Returns false if nothing is. */
  private *provokeJobs(): Steps<boolean> {
    const { caller, memory, nextId } = this.parts
    const imitations = this.rivals().flatMap((tenant) =>
      callsToImitate(memory, tenant, this.waits).flatMap((model) => {
        const maker = this.makers.find(({ service }) => service._tag === model.call)
        return (maker && caller.imitate(maker.service, model, tenant)) ?? []
      })
    )
    for (const call of imitations) yield { ...call, id: nextId() }
    if (!this.leads.some((lead) => this.isOpen(lead) && isUnreached(lead)))
      return imitations.length > 0
    for (const tenant of this.rivals())
      for (const lead of this.makers) yield* this.supply(tenant.id, lead)
    return true
  }

  /** Gives the two largest tenants new documents, or only the kinds that they lack. Tries what has never succeeded. */
  private *furnish(isAfresh: boolean): Steps {
    const { founding } = this
    for (let tries = 0; tries < triesMax; tries++)
      if (founding && this.rivals().length < 2) yield* this.attempt(founding)
    for (const { id } of this.rivals()) {
      const lacks = (collection: string | undefined) =>
        isAfresh ||
        !this.parts.memory.documents.some(
          (each) => each.collection === collection && this.tenant(id)?.owns(each)
        )
      for (const lead of this.makers) if ([...lead.makes].some(lacks)) yield* this.supply(id, lead)
      for (const lead of this.leads) if (isUnreached(lead)) yield* this.reachIn(id, lead)
    }
  }

  private *supply(id: unknown, lead: Lead): Steps {
    for (const need of lead.needs) yield* this.reachIn(id, need)
    yield* this.reachIn(id, lead, lead.isHandover ? 1 : triesMax)
  }

  /** The service that makes a tenant. */
  private get founding(): Lead | undefined {
    const [tenant] = tenantsOf(this.parts.memory)
    return tenant && this.opened.find(({ makes }) => makes.has(tenant.collection))
  }

  /** The services that add documents to a tenant. */
  private get makers(): ReadonlyArray<Lead> {
    const { founding } = this
    return this.opened.filter(
      (lead) => lead !== founding && this.isOpen(lead) && lead.makes.size > 0
    )
  }

  /** The largest tenant, and the largest whose founder is not in it. */
  private rivals(): ReadonlyArray<Tenant> {
    const [first, ...others] = tenantsOf(this.parts.memory)
    const second = others.find(({ seats }) => !first!.has(seats[0]!.person))
    return first === undefined ? [] : second === undefined ? [first] : [first, second]
  }

  private tenant(id: unknown): Tenant | undefined {
    return tenantsOf(this.parts.memory).find((each) => each.id === id)
  }

  /** Calls as the founder of a tenant, and a read with other days, words or ids until it finds something. */
  private *reachIn(id: unknown, lead: Lead, tries = triesMax): Steps<Call | undefined> {
    const { memory } = this.parts
    let found: Call | undefined
    for (let [failures, searches] = [0, 0]; failures < tries && searches < searchesMax;) {
      const tenant = this.tenant(id)
      if (tenant === undefined) break
      this.subject =
        lead.successes.length > 0 && isUnreached(lead) ? this.nextKind(lead, tenant) : []
      if (!(yield* this.attempt(lead, tenant))) {
        failures++
        continue
      }
      found = lead.successes.at(-1)!
      const hasChoice = leavesOf(found.payload).some(
        ([leaf, path]) => !lead.hasShown || (typeof leaf === "string" && !isIdName(nameOf(path)))
      )
      if (!returnsData(lead.service) || !hasChoice || memory.calls.at(-1)!.hasData) break
      searches += lead.hasShown || lead.successes.length <= searchesMax ? 1 : searchesMax
    }
    return found
  }

  /** The youngest document of each collection in turn. The documents that it names have something to show. */
  private nextKind({ tries }: Lead, tenant: Tenant): ReadonlyArray<Source> {
    const owned = this.parts.memory.documents.filter(tenant.owns)
    const youngest = [...new Map(owned.map((each) => [each.collection, each])).values()]
    return youngest.length > 0 ? [youngest[tries % youngest.length]!] : []
  }

  *episode(): Steps {
    const { random } = this.parts
    yield* this.signUp()
    const kept = this.leads.filter(
      (lead) => this.isOpen(lead) && (writes(lead.service) || lead.successes.length === 0)
    )
    const handovers = kept.filter(({ isHandover }) => isHandover)
    yield* this.repeat(this.rarest(handovers.length > 0 && random.chance(0.2) ? handovers : kept))
    for (let left = random.integer(2, 5); left > 0; left--) yield* this.attempt(this.follower())
  }

  /** Lets others try each service on the documents of a tenant, or else of a user. What deletes comes last. */
  *intrude(): Steps {
    const { memory } = this.parts
    yield* this.furnish(false)
    yield* this.awaitJobs()
    // Jobs may have expired or closed the earlier documents.
    yield* this.furnish(true)
    // By now all may be colleagues.
    yield* this.signUp(memory.signedIn.length + 1)
    for (const lead of this.leads.toSorted((a, b) => rankOf(a) - rankOf(b)))
      if (!lead.endsSessions) yield* this.intrudeBy(lead)
  }

  private *intrudeBy(lead: Lead): Steps {
    const { caller, memory, nextId, random } = this.parts
    const { service, successes } = lead
    // The last one without a tenant may have founded or joined one.
    if (this.newcomers.length > 2 && lonerOf(memory) === undefined)
      yield* this.signUp(memory.signedIn.length + 1)
    const tenants = random.sample(this.rivals(), 2)
    const calls: Array<Call | undefined> = []
    // A document that an earlier service has closed would not show that it can be changed.
    const maker = this.makers.find(({ makes }) => makes.has(lead.collections[0]))
    if (tenants[0] && maker && writes(service) && lead.makes.size === 0)
      yield* this.supply(tenants[0].id, maker)
    for (const { id } of tenants) {
      for (const need of lead.needs) yield* this.reachIn(id, need, 1)
      const read = writes(service) ? undefined : yield* this.reachIn(id, lead, 1)
      calls.push(read ?? caller.draw(service, { tenant: this.tenant(id) }))
    }
    for (const call of intrusions(this.parts, service, tenants, calls))
      yield { ...call, id: nextId() }
    // A document may be one user's even within a tenant.
    const isCurrent = ({ payload }: Call) =>
      memory.documentsIn(payload).some(({ isDeleted }) => !isDeleted)
    const anybody = random.pick(memory.signedIn)
    for (const intruder of tenants.length > 1 ? [anybody] : [memory.signedIn.at(-1), anybody]) {
      const call = random.pick(successes.filter(isCurrent)) ?? caller.draw(service)
      const theirs = intruder && call && caller.asPerson(service, call, intruder.person!)
      if (theirs && !lead.destroys) yield { ...theirs, id: nextId() }
    }
  }

  /** Calls the services that were held back, and goes on about what they have deleted. */
  *destroy(): Steps {
    this.isLate = true
    for (const lead of this.leads.filter(({ destroys }) => destroys)) {
      const tenant = this.parts.random.pick(this.rivals())
      if (!(tenant && (yield* this.reachIn(tenant.id, lead, 1)))) yield* this.reach(lead)
      for (let left = 3; left > 0; left--) yield* this.attempt(this.follower())
    }
  }

  /** Whether it is too early for this service. */
  holdsBack(service: Service.Any): boolean {
    return !this.isLate && this.leads.some((lead) => lead.service === service && lead.destroys)
  }

  private readonly isOpen = ({ endsSessions, service }: Lead): boolean =>
    !endsSessions && !this.holdsBack(service);

  /** Signs somebody out, who then repeats a call of each service. */
  *signOut(): Steps {
    const { memory, nextId, random } = this.parts
    const calls = this.leads.flatMap(({ successes }) => successes)
    const callers = new Set(calls.map((call) => memory.makerOf({ call })))
    // Somebody who has never called would have nothing to repeat.
    const name = random.pick(memory.signedIn.filter(({ person }) => callers.has(person)))?.person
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
  private *attempt(lead: Lead, tenant?: Tenant): Steps<boolean> {
    const { caller, memory, nextId, random } = this.parts
    const { service } = lead
    const draw = (of: Service.Any) =>
      caller.draw(of, { newRatio: 0.25, about: this.subject, tenant })
    if (this.holdsBack(service)) return false
    let drawn = draw(service)
    if (drawn && lead.isHandover && !isOfAnother(memory, drawn)) drawn = draw(service)
    if (drawn && lead.successes.length === 0) lead.destroys ||= mayDestroy(memory, service, drawn)
    lead.tries++
    if (drawn === undefined || this.holdsBack(service)) return false
    const call = { ...drawn, id: nextId() }
    const about = documentsOf(memory, call)
    const [sessions, tenants, stored] = [
      memory.signedIn.length,
      tenantsOf(memory),
      memory.documentCount
    ]
    const isRace = !tenant && lead.successes.length > 0 && random.chance(0.12)
    const rival = isRace && (random.chance(0.5) ? drawn : draw(this.follower().service))
    const step = rival ? { together: [call, { ...rival, id: nextId() }], id: nextId() } : call
    yield step
    if (lead.successes.length === 0 && (about.length > 0 || lead.sequence.length === 0)) {
      lead.needs = needsOf(memory, this.leads, call)
      lead.sequence = [...pastOf(memory, this.leads, about), ...lead.needs, lead].slice(
        -sequenceMax
      )
      lead.collections = about.map(({ collection }) => collection)
    }
    if (memory.callWithId(call.id) === undefined) return false
    if (lead.successes.push(call) === 1) this.opened.push(lead)
    lead.hasShown ||= memory.calls.at(-1)!.hasData!
    caller.learn(call)
    // A file may be optional, and so have been missing from the first call.
    const uploads = needsOf(memory, this.leads, call).filter((each) => writes(each.service))
    lead.needs = [...new Set([...lead.needs, ...uploads])]
    if (!writes(service)) return true
    lead.isHandover ??= isOfAnother(memory, call)
    lead.endsSessions ||= !rival && memory.signedIn.length < sessions
    const isGone = ({ id }: Tenant) => memory.withId(id).every(({ isDeleted }) => isDeleted)
    lead.destroys ||= !rival && (tenants.some(isGone) || isSweep(stored, memory.documentCount))
    const changed = memory.sources.filter(({ steps }) => steps?.at(-1) === step.id)
    for (const { collection, steps } of rival ? [] : changed)
      if (steps!.length === 1) lead.makes.add(collection)
    if (changed.length > 0) this.subject = changed
    if (tenant) return true
    if (changed.length > 0 && lead.successes.length <= 2) yield* this.pressOn()
    if (this.isOpen(lead)) yield* this.echo(service, drawn)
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
    const times = random.chance(0.02) ? 12 : random.chance(0.05 + repeatRatioOf(service)) ? 1 : 0
    for (let left = times; left > 0; left--) yield { ...call, id: nextId() }
    const other = random.chance(0.15) && caller.withUser(service, call)
    if (other) yield { ...other, id: nextId() }
  }

  /** Mostly a service that takes the id of the subject. */
  private follower(): Lead {
    const open = this.leads.filter(this.isOpen)
    const fitting = open.filter(this.takesSubject)
    const isFitting = fitting.length > 0 && this.parts.random.chance(0.6)
    return this.rarest(isFitting ? fitting : open) ?? this.leads[0]!
  }

  /** Of two, that which has succeeded less. Tries count a little, or a hopeless one would take them all. */
  private rarest(leads: ReadonlyArray<Lead>): Lead | undefined {
    return this.parts.random.sample(leads, 2).toSorted((a, b) => wear(a) - wear(b))[0]
  }
}

const isUnreached = ({ hasShown, service, successes }: Lead) =>
  successes.length === 0 || (returnsData(service) && !hasShown)

const rankOf = ({ destroys, service }: Lead) =>
  destroys ? 3 : isDestructive(service) ? 2 : Number(writes(service))

const wear = ({ successes, tries }: Lead) => successes.length + tries / 3

/**
 * Finds the calls that would give a tenant the documents that jobs have so far written only for another (SIM80). Such a
 * document may need a rare combination of values, as an incident needs a failing URL and few retries.
 *
 * `waits`: the ids of the steps in which only jobs have run.
 */
const callsToImitate = (
  memory: Memory,
  tenant: Tenant,
  waits: ReadonlySet<number>
): ReadonlyArray<Call> => {
  const owned = new Set(memory.documents.filter(tenant.owns).map(({ collection }) => collection))
  const missing = memory.documents.filter(
    ({ collection, steps }) => waits.has(steps![0]!) && !owned.has(collection)
  )
  const examples = new Map(missing.map((document) => [document.collection, document]))
  const origins = [...examples.values()].flatMap((document) =>
    above(memory, [document])
      .flatMap(({ steps }) => memory.callWithId(steps![0]) ?? [])
      .toSorted((a, b) => b.id! - a.id!)
      .slice(0, 1)
  )
  return [...new Set(origins)]
}

const endOf = ({ name, value }: Value): ReadonlyArray<number> => {
  if (!/expir|until|^exp$/i.test(name)) return []
  if (isTime(value)) return [DateTime.toEpochMillis(DateTime.makeUnsafe(value))]
  return typeof value === "number" ? [value] : []
}

/**
 * Tells how long the sessions of the signed-in users will last, since a skip of the clocks could end them.
 *
 * The time until the first expiry in a user, or in a document that a user names.
 */
const sessionsLastMs = (memory: Memory): number => {
  const named = memory.signedIn.flatMap(({ values }) =>
    values.flatMap(({ value }) => memory.withId(value))
  )
  const ends = [...memory.signedIn, ...named].flatMap(({ values }) => values.flatMap(endOf))
  return Math.min(...ends.map((endMs) => endMs - memory.nowMs).filter((ms) => ms > 0))
}
