/**
 * Chooses the values and the user of one call so that they belong together (SIM48).
 *
 * Documents are linked by the ids in them. The source of the first id, or else value, is the *anchor*, and all else
 * comes from as close to it as it can. Links through people are not followed: they would join all tenants.
 *
 * ```
 *   comment --> ticket --> organisation <-- membership --> a person
 *   anchor      '------ above -------'      beside
 * ```
 */
import type { Random } from "../random/Random.ts"
import {
  isDay,
  isKey,
  isMadeUp,
  isTime,
  type Memory,
  named,
  namedIn,
  nameOf,
  type Source,
  type Value
} from "./Memory.ts"
import { leavesOf } from "./script/Script.ts"
import { above, beside, isOf, peopleNamedBy, type Tenant } from "./tenants.ts"

/** The share of values that are taken from anywhere: another's, or a deleted one. */
const strayRatio = 0.04
/** The share of users who are drawn without regard to the values. */
const outsiderRatio = 0.15
const callsMax = 30

export class Scene {
  /** Whether the anchor is the source of an id. */
  hasId = false
  private readonly random: Random
  private readonly memory: Memory
  /** What the call should be about, if it can. */
  private readonly wanted: ReadonlyArray<Source>
  private readonly calls: ReadonlyArray<Source>
  private readonly documents: ReadonlyArray<Source>
  private readonly current: ReadonlyArray<Source>
  private readonly people: ReadonlyArray<Source>
  private readonly isPlain: boolean
  private readonly strayRatio: number
  private anchor: Source | undefined
  /** The call whose result this one takes up. */
  private offer: Source | undefined

  /** With `tenant`, nothing of another one is taken. */
  constructor(random: Random, memory: Memory, wanted: ReadonlyArray<Source>, tenant?: Tenant) {
    const isInside = (source: Source) => tenant === undefined || tenant.admits(source)
    this.random = random
    this.memory = memory
    this.wanted = wanted.filter(isInside)
    this.people = memory.signedIn
    this.isPlain = tenant !== undefined
    this.strayRatio = tenant ? 0 : strayRatio
    this.calls = memory.calls.slice(-callsMax).filter(isInside)
    this.documents = tenant ? memory.documents.filter(isInside) : memory.documents
    // A call may name what has been deleted since.
    this.current = this.people.concat(tenant ? this.calls.slice(-3) : this.calls, this.documents)
  }

  /**
   * Mostly builds on an *offer*: a call that was given some ids of `shape`, and has returned what another of its
   * fields takes, as a list of free times does (SIM61). `free`: the fields that take any text.
   */
  takeUpOffer(shape: unknown, free?: ReadonlySet<string>): void {
    const { calls, memory, random } = this
    const fields = leavesOf(shape).map(([leaf, path]) => [nameOf(path), leaf] as const)
    const scoreOf = (source: Source) => {
      const sent = sentOf(source).values
      const isSent = (name: string) =>
        sent.some((each) => each.name === name && memory.withId(each.value).length > 0)
      const ids = fields.filter(([name]) => isSent(name)).length
      const isOffered = ([name, leaf]: (typeof fields)[number]) =>
        !isSent(name) &&
        !free?.has(name) &&
        offeredBy(source, name, leaf).some(({ value }) => memory.holdersOf(value).length === 0)
      return ids > 0 && fields.some(isOffered) ? ids : 0
    }
    const scores = calls.map(scoreOf)
    const best = Math.max(1, ...scores)
    const offers = calls.filter((_, at) => scores[at] === best)
    if (offers.length === 0 || random.chance(4 * this.strayRatio)) return
    this.offer = this.anchor = random.chance(0.7) ? offers.at(-1) : random.pick(offers)
    this.hasId = true
  }

  /** What the offer has for this field: an id that it was given, or a part of its result. */
  offered(name: string, leaf: unknown): ReadonlyArray<Value["written"]> {
    const { memory, offer, random } = this
    if (offer === undefined) return []
    const id = offer.values.find(
      (each) => each.name === name && memory.withId(each.value).length > 0
    )
    const value = id ?? random.pick(offeredBy(offer, name, leaf))
    return value === undefined ? [] : [value.written]
  }

  /** A word of a text that a call has stored nearby. At best the service has found such a word, or names its collection. */
  word(service: string): ReadonlyArray<string> {
    const { anchor, documents, memory, random } = this
    const near = anchor ? this.beside(this.above([anchor])) : documents
    const meant = near.filter(({ collection }) =>
      service.toLowerCase().includes(collection!.toLowerCase().replace(/(ie)?s$/, ""))
    )
    const all = wordsIn(meant.length > 0 && random.chance(0.9) ? meant : near)
    const hits = memory.calls.filter(({ call, got }) => call!.call === service && got!.length > 0)
    // A new word is the name of its field and a number.
    const fields = wordsIn(hits.map(sentOf)).map((word) => word.replace(/\d+$/, ""))
    const news = all.filter((word) => /\d$/.test(word))
    const likely = news.filter((word) => fields.includes(word.replace(/\d+$/, "")))
    const words = [likely, news].find((each) => each.length > 0 && random.chance(0.85)) ?? all
    return random.sample(words, 1)
  }

  /** What an earlier call of the service had in this field, about the same documents. */
  sentBefore(service: string, name: string): ReadonlyArray<Value["written"]> {
    const near = this.above(this.anchor ? [this.anchor] : [])
    const calls = this.calls.filter(
      (each) => each.call!.call === service && this.above([each]).some((it) => near.includes(it))
    )
    return this.random.sample(named(name, calls), 1).map(({ written }) => written)
  }

  idIn(collection: string): ReadonlyArray<Value["written"]> {
    return this.closest(
      (each) => (each.collection === collection ? each.values.filter(isKey) : []),
      true
    )
  }

  /** Whether the field takes what the program gives out, such as an id or a token. */
  isGivenOut(name: string): boolean {
    if (isLabel(name)) return false
    return this.current.some((source) =>
      namedIn(name, source).some(
        (each) => isKey(each) || (each.name === name && isToken(each) && !isTime(each.value))
      )
    )
  }

  /** A known value for the field `name`, or none if it should get a new one. `knownRatio` is not for ids. */
  value(
    name: string,
    leaf: unknown,
    knownRatio: number,
    mayGuess = true
  ): ReadonlyArray<Value["written"]> {
    const { people, random } = this
    if (name === "cursor") return this.closest((source) => namedIn("next", source))
    const fits = ({ value }: Value) => typeof value === typeof leaf
    const like = named(name, this.current).filter(fits)
    const hasKeys = name !== "" && like.some(isKey)
    const isId = hasKeys || name.endsWith("Id") || (this.isPlain && this.isGivenOut(name))
    if (!random.chance(isId ? 1 - this.strayRatio : knownRatio)) return []
    if (like.length === 0 && isTime(leaf))
      return this.closest(({ values }) => values.filter(({ value }) => isTime(value)))
    // A name such as `assignee` or `token` does not say what it takes, until a call has succeeded.
    const isGuess =
      !hasKeys && mayGuess && random.chance(like.length === 0 ? 0.7 : 2.5 * this.strayRatio)
    const isOfPerson = ({ value }: Value) => people.some((person) => isOf(person, value))
    if (/mail/i.test(name) && random.chance(0.8)) return this.ofPerson(true)
    const isPerson = isGuess ? random.chance(0.5) : random.sample(like, 1).some(isOfPerson)
    if (isPerson && typeof leaf === "string") return this.ofPerson(/mail/i.test(name))
    if (isGuess)
      return this.closest(({ values }) => values.filter((each) => fits(each) && isMadeUp(each)))
    return this.closest((source) => namedIn(name, source).filter(hasKeys ? isKey : fits), hasKeys)
  }

  /** Somebody whom the anchor names, or who has made it, or who has to do with it, and seldom any other. */
  person(): Source | undefined {
    const { anchor, people, random } = this
    const start = anchor ? [anchor] : this.wanted
    const above = this.above(start)
    const withoutMakers = start.map(({ values }) => ({ values }))
    const circles = [withoutMakers, above, this.beside(above)].slice(random.below(3))
    for (const circle of random.chance(outsiderRatio) ? [] : circles) {
      const found = this.peopleIn(circle)
      if (found.length > 0) return random.pick(found)
    }
    return random.pick(people)
  }

  private ofPerson(isAddress: boolean) {
    const { anchor, people, random } = this
    const inside = this.peopleIn(this.beside(this.above(anchor ? [anchor] : [])))
    const outside = people.filter((each) => !inside.includes(each))
    // An address is often that of somebody who is yet to join.
    const person = isAddress
      ? (random.chance(0.7) && random.pick(outside)) || random.pick(people)
      : this.person()
    if (person === undefined) return []
    this.anchor ??= person
    return named(isAddress ? "email" : "userId", [person]).map(({ written }) => written)
  }

  private closest(valuesOf: (source: Source) => ReadonlyArray<Value>, isId = false) {
    const { anchor, current, memory, random, wanted } = this
    const start = anchor ? [anchor] : wanted
    const circles = random.chance(this.strayRatio)
      ? [() => memory.sources]
      : [
          () => wanted,
          () => start,
          () => this.above(start),
          () => this.beside(this.above(start)),
          () => (this.isPlain ? [] : this.crowded()),
          () => current
        ]
    for (const circle of circles) {
      const fitting = circle().filter((each) => valuesOf(each).length > 0)
      // The youngest is least likely to be cancelled or closed.
      const source = this.isPlain && random.chance(0.9) ? fitting.at(-1) : random.pick(fitting)
      if (source === undefined) continue
      const value = random.pick(valuesOf(source))
      // A title that is borrowed from elsewhere says nothing about who may call.
      if (anchor === undefined || (isId && !this.hasId)) this.anchor = source
      this.hasId ||= isId
      return [value.written]
    }
    return []
  }

  /** Of the surroundings of a few documents, those with the most people, so that these meet. */
  private crowded(): ReadonlyArray<Source> {
    const circles = this.random
      .sample(this.documents, 4)
      .map((each) => this.beside(this.above([each])))
    const sizeOf = (circle: ReadonlyArray<Source>) =>
      10 * this.peopleIn(circle).length + circle.length
    return circles.toSorted((a, b) => sizeOf(b) - sizeOf(a))[0] ?? []
  }

  private above(sources: ReadonlyArray<Source>): ReadonlyArray<Source> {
    return above(this.memory, sources)
  }

  private beside(sources: ReadonlyArray<Source>): ReadonlyArray<Source> {
    const found = beside(this.memory, sources)
    return this.documents === this.memory.documents
      ? found
      : found.filter((each) => this.documents.includes(each))
  }

  private peopleIn(sources: ReadonlyArray<Source>): ReadonlyArray<Source> {
    const names = new Set(sources.flatMap((each) => peopleNamedBy(this.memory, each)))
    return this.people.filter(({ person }) => names.has(person))
  }
}

const isToken = (each: Value) =>
  isMadeUp(each) && typeof each.value === "string" && !/\s/.test(each.value)

/** Such a text opens nothing, even if the program has made it up. */
const isLabel = (name: string) => /^(name|title|)$/.test(name)

/** The values of a call's result that have this name, or else this type if it is a time or a day. */
const offeredBy = ({ got = [] }: Source, name: string, leaf: unknown): ReadonlyArray<Value> => {
  const isOfType = isTime(leaf) ? isTime : isDay(leaf) ? isDay : undefined
  const like = got.filter((each) => each.name === name && typeof each.value === typeof leaf)
  if (isOfType === undefined) return isLabel(name) ? [] : like.filter(isToken)
  return like.length > 0 ? like : got.filter(({ value }) => isOfType(value))
}

/** A call without its result. */
const sentOf = ({ got = [], values }: Source): Source => ({
  values: values.slice(0, values.length - got.length)
})

/** The first word of each text that is from the script. */
const wordsIn = (sources: ReadonlyArray<Source>): ReadonlyArray<string> => {
  const texts = sources.flatMap(({ values }) => values.filter((it) => !isMadeUp(it) && !isKey(it)))
  return [...new Set(texts.flatMap(({ value }) => /^\p{L}{2}[\p{L}\d]*/u.exec(`${value}`) ?? []))]
}
