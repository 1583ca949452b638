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
import { type Memory, named, type Source, type Value } from "./Memory.ts"

/** The share of values that are taken from anywhere: another's, or a deleted one. */
const strayRatio = 0.04
/** The share of users who are drawn without regard to the values. */
const outsiderRatio = 0.15
const callsMax = 30

export class Scene {
  private readonly random: Random
  private readonly memory: Memory
  /** What the call should be about, if it can. */
  private readonly wanted: ReadonlyArray<Source>
  private readonly current: ReadonlyArray<Source>
  private readonly people: ReadonlyArray<Source>
  private anchor: Source | undefined
  private hasId = false

  constructor(random: Random, memory: Memory, wanted: ReadonlyArray<Source>) {
    this.random = random
    this.memory = memory
    this.wanted = wanted
    this.people = memory.signedIn
    const sources = memory.sources.filter(({ isDeleted }) => !isDeleted)
    const calls = sources.filter(({ call }) => call).slice(-callsMax)
    this.current = [...this.people, ...calls, ...sources.filter(({ collection }) => collection)]
  }

  /** A known value for the field `name`, or none if it should get a new one. `knownRatio` is not for ids. */
  value(name: string, leaf: unknown, knownRatio: number): ReadonlyArray<Value["written"]> {
    const { people, random } = this
    if (name === "cursor") return this.closest((source) => named("next", [source]))
    const fits = ({ value }: Value) => typeof value === typeof leaf
    const like = named(name, this.current).filter(fits)
    const hasKeys = name !== "" && like.some(isKey)
    if (!random.chance(hasKeys || name.endsWith("Id") ? 1 - strayRatio : knownRatio)) return []
    // A name such as `assignee` or `token` does not say what it takes, until a call has succeeded.
    const isGuess = !hasKeys && random.chance(like.length === 0 ? 0.7 : 0.1)
    const isOfPerson = ({ value }: Value) => people.some((person) => isOf(person, value))
    if (/mail/i.test(name) && random.chance(0.8)) return this.ofPerson(true)
    const isPerson = isGuess ? random.chance(0.5) : random.sample(like, 1).some(isOfPerson)
    if (isPerson && typeof leaf === "string") return this.ofPerson(/mail/i.test(name))
    const isMadeUp = (each: Value) => fits(each) && each.written !== each.value
    if (isGuess) return this.closest(({ values }) => values.filter(isMadeUp))
    return this.closest((source) => named(name, [source]).filter(hasKeys ? isKey : fits), hasKeys)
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
    const above = this.above(start)
    const circles = random.chance(strayRatio)
      ? [memory.sources]
      : [wanted, start, above, this.beside(above), this.crowded(), current]
    for (const circle of circles) {
      const source = random.pick(circle.filter((each) => valuesOf(each).length > 0))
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
    const documents = this.current.filter(({ collection }) => collection)
    const circles = this.random.sample(documents, 4).map((each) => this.beside(this.above([each])))
    const sizeOf = (circle: ReadonlyArray<Source>) =>
      10 * this.peopleIn(circle).length + circle.length
    return circles.toSorted((a, b) => sizeOf(b) - sizeOf(a))[0] ?? []
  }

  /** These, the documents that they name, and so on. */
  private above(sources: ReadonlyArray<Source>): ReadonlyArray<Source> {
    const found = new Set(sources)
    for (const { values } of found)
      for (const { value } of values)
        if (!this.memory.people.some((person) => isOf(person, value)))
          for (const each of this.memory.withId(value)) found.add(each)
    return [...found]
  }

  /** These, and the documents that name one of them. */
  private beside(sources: ReadonlyArray<Source>): ReadonlyArray<Source> {
    const ids = new Set(sources.map(({ values }) => values.find(isKey)?.value))
    return this.current.filter(
      ({ collection, values }) => collection && values.some(({ value }) => ids.has(value))
    )
  }

  private peopleIn(sources: ReadonlyArray<Source>): ReadonlyArray<Source> {
    const texts = new Set(sources.flatMap(({ values }) => values.map(({ value }) => value)))
    const makers = new Set(sources.map((each) => this.memory.makerOf(each)))
    return this.people.filter(
      ({ person, values }) =>
        makers.has(person) || values.some((each) => isPersonal(each) && texts.has(each.value))
    )
  }
}

const isKey = ({ name }: Value) => name === "_id"

const isPersonal = ({ name }: Value) => name === "userId" || name === "email"

const isOf = ({ values }: Source, text: unknown) =>
  values.some((each) => each.value === text && isPersonal(each))
