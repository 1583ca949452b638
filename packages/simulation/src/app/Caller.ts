/**
 * Draws calls that have a chance to succeed. A value from the schema gives the shape. Its texts and numbers are
 * then replaced, as far as the schema allows: by those of one earlier call or document, by others of the same
 * name, or by readable new ones. A few keep what the schema gave, however odd.
 * The `examples` of a schema come before new values (SIM60).
 * Once people have signed up, a `Scene` chooses the known values and the user.
 */
import * as Parts from "@distri/rpc/codec/values/Parts"
import * as Service from "@distri/rpc/service/Service"
import type * as User from "@distri/rpc/service/User"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type { Random } from "../random/Random.ts"
import { writes } from "./Calls.ts"
import { withExamples } from "./examples.ts"
import { fileTypes, withUploads } from "./files.ts"
import { withPrivateFlags } from "./flags.ts"
import * as Json from "./json.ts"
import {
  isDay,
  isTime,
  type Memory,
  named,
  namedIn,
  nameOf,
  type Source,
  type Value
} from "./Memory.ts"
import { Scene } from "./Scene.ts"
import { type Call, leavesOf, type Path, withPart } from "./script/Script.ts"
import { firstPage, fullSample, steered } from "./shapes.ts"
import type { Tenant } from "./tenants.ts"

const strangers = ["ada", "bob", "eve"]
const hoursAhead = [-48, -1, 1, 24, 24 * 7, 24 * 60]
const holdsUsers = /user|account|member|people|person|customer|profile|player|author/i
/** So many sources compete to be the one that a call takes its values from. */
const contenders = [3, 10, 60]
const asksForWords = /^(q|query|text|search\w*|terms?|keywords?|words?|prefix|phrase|needle)$/i
const asksForDay = /(^day|^date|Day|Date)$/

/** What a call is for. */
export interface Aim {
  /** The chance of new values instead of known ones. */
  readonly newRatio?: number
  /** What it should be about, if it can. */
  readonly about?: ReadonlyArray<Source>
  /** Makes it a plain call of this tenant's founder, with nothing of another tenant. */
  readonly tenant?: Tenant | undefined
}

type Candidates = ReadonlyArray<Value["written"]>

/** What holds for all fields of one payload. */
interface Draft {
  readonly service: Service.Any
  readonly scene: Scene | undefined
  readonly knownRatio: number
  readonly isPlain: boolean
}

export class Caller {
  private readonly random: Random
  private readonly memory: Memory
  private readonly users: ReadonlyArray<unknown> | undefined
  /** The share of calls with odd values. Most runs have few, so that they get far. */
  private readonly oddRatio: number
  /** A user keeps its other fields, such as a role. */
  private readonly profiles = new Map<string, unknown>()
  /** By service: the fields whose new text it has stored. They need no known one. */
  private readonly freeFields = new Map<string, Set<string>>()
  /** By service that has succeeded, and field: the collection whose ids it has always had, as a `room` may. */
  private readonly idFields = new Map<string, Map<string, string | undefined>>()
  private readonly guesses = new Map<string, number>()
  private readonly invented = new Set<unknown>()
  private newValues = 0
  private newDays = 0
  private newTypes = 0

  constructor(random: Random, memory: Memory, users: ReadonlyArray<unknown> | undefined) {
    this.random = random
    this.memory = memory
    this.users = users
    this.oddRatio = random.pick([0, 0.05, 0.3])
  }

  /** Undefined if nothing can be drawn. */
  draw(service: Service.Any, { about = [], newRatio = 0.15, tenant }: Aim = {}): Call | undefined {
    const { memory, random } = this
    const { payload: schema } = Parts.of(service)
    const isPlain = tenant !== undefined
    const isOdd = !isPlain && random.chance(this.oddRatio)
    const sample =
      isPlain && writes(service) && random.chance(0.8)
        ? fullSample(schema, random)
        : Json.sample(schema, random.pick(isOdd ? [0, 8, 100] : [2, 4]), random.uint32())
    if (Option.isNone(sample)) return undefined
    const ratio = isPlain ? 1 : isOdd ? 0.5 : 0.9
    const isSteered = memory.people.length > 0 && writes(service) && !isOdd
    const filled = isSteered ? steered(schema, sample.value, random, isPlain) : sample.value
    const { exampleAt, shape } = withExamples(
      schema,
      isPlain ? firstPage(schema, filled) : filled,
      random,
      ratio
    )
    const scene = this.sceneAbout(about, tenant)
    if (writes(service)) scene?.takeUpOffer(shape, this.freeFields.get(service._tag))
    const sources = scene ? [] : random.chance(0.85) ? memory.currentSources : memory.sources
    const focus = this.focusFor(shape, sources)
    const knownRatio = random.chance(newRatio) ? 0.1 : random.pick([0.8, 1, 1])
    const draft = { service, scene, knownRatio, isPlain }
    const payload = this.fill(schema, shape, (name, leaf, path) => {
      if (isOdd && random.chance(0.5)) return scene ? lengthened(leaf) : []
      if (name === "type" && Parts.of(service).file) return [this.fileType(service)]
      if (scene && Json.literalsOf(schema).has(leaf)) return []
      const example = exampleAt(path)
      // The parts of an example fit each other. Only its ids cannot be right.
      if (example === "part" && !isIdName(name)) return []
      const known = scene
        ? this.fromScene(draft, name, leaf, example !== undefined)
        : random.chance(knownRatio)
          ? this.known(name, leaf, focus, sources, example === undefined)
          : []
      return example ? known : [...known, ...this.invent(name, leaf)]
    })
    if (Json.countIssues(schema, memory.resolve(payload)) > 0) return undefined
    const bare = { call: service._tag, ...(payload !== null && { payload }) }
    const founder = tenant && this.asPerson(service, bare, tenant.seats[0]!.person)
    const call = founder ?? this.withUser(service, bare, focus, scene)
    return call && withUploads(call, memory, random, isPlain)
  }

  /** `model` as a call of the tenant's founder: with ids of that tenant, new texts, and private flags. */
  imitate(service: Service.Any, model: Call, tenant: Tenant): Call | undefined {
    const { payload: schema } = Parts.of(service)
    const draft = { service, scene: this.sceneAbout([], tenant), knownRatio: 1, isPlain: true }
    const shape = withPrivateFlags(this.memory.resolve(model.payload))
    const payload = this.fill(schema, shape, (name, leaf) => {
      if (this.memory.withId(leaf).length > 0) return this.fromScene(draft, name, leaf, false)
      return this.invented.has(leaf) ? this.invent(name, leaf) : []
    })
    if (Json.countIssues(schema, this.memory.resolve(payload)) > 0) return undefined
    return this.asPerson(service, { call: model.call, payload }, tenant.seats[0]!.person)
  }

  /** Undefined unless the service takes such a user. */
  asPerson(service: Service.Any, call: Call, person: string): Call | undefined {
    const [schema, user] = [Service.optionsOf(service).user?.schema, { $user: person }]
    const fits = schema && Option.isSome(Json.decode(schema, this.memory.resolve(user)))
    return fits ? { ...call, user } : undefined
  }

  /** Notes which fields of a call that has succeeded were free to choose, and which had an id. */
  learn({ call, id, payload }: Call): void {
    const free = this.freeFields.get(call) ?? new Set()
    this.freeFields.set(call, free)
    const ids = this.idFields.get(call) ?? new Map<string, string | undefined>()
    this.idFields.set(call, ids)
    for (const [leaf, path] of leavesOf(payload)) {
      const name = nameOf(path)
      const collection = this.memory.withId(this.memory.resolve(leaf))[0]?.collection
      if (!ids.has(name) || collection === undefined) ids.set(name, collection)
      if (!this.invented.has(leaf)) continue
      const stored = isIdName(name) ? this.memory.withId(leaf) : this.memory.holdersOf(leaf)
      if (stored.some(({ steps }) => steps!.at(-1) === id)) free.add(name)
    }
  }

  private fromScene(draft: Draft, name: string, leaf: unknown, hasExample: boolean): Candidates {
    const { isPlain, knownRatio, service } = draft
    const [{ random }, scene] = [this, draft.scene!]
    const offered = scene.offered(name, leaf)
    if (offered.length > 0) return offered
    if ((isDay(leaf) || isTime(leaf)) && random.chance(isPlain ? 1 : 0.6)) return []
    const isSearch = !writes(service) && typeof leaf === "string" && asksForWords.test(name)
    if (isSearch && random.chance(isPlain ? 1 : 0.8)) return scene.word(service._tag)
    const id = typeof leaf === "string" && !hasExample ? this.unnamedId(draft, name) : []
    if (id.length > 0) return id
    const { isUserOptional, user } = Service.optionsOf(service)
    // A member gives the address of a person, as for an invitation. A visitor gives their own.
    const isOfPerson = /mail/i.test(name) && user !== undefined && !isUserOptional
    const free = this.freeFields.get(service._tag)
    if (writes(service) && !isOfPerson) {
      // A text that is copied from elsewhere would hide where a result has it from (SIM62).
      if (free?.has(name) && (isPlain || (isIdName(name) && random.chance(0.5)))) return []
      if (free?.has(name) && scene.hasId && !isIdName(name))
        return random.chance(0.2) ? scene.sentBefore(service._tag, name) : []
      if (isPlain && !scene.isGivenOut(name)) return []
    }
    return scene.value(name, leaf, knownRatio, !hasExample && !free?.has(name))
  }

  /** An id for a field whose name does not say so. Until its service succeeds, each collection is tried in turn. */
  private unnamedId({ isPlain, scene, service: { _tag } }: Draft, name: string): Candidates {
    const { guesses, idFields, memory, random } = this
    if (scene!.hasId || named(name, memory.documents).length > 0) return []
    const learnt = idFields.get(_tag)?.get(name)
    if (learnt !== undefined) return isPlain || random.chance(0.9) ? scene!.idIn(learnt) : []
    const turn = guesses.get(_tag) ?? 0
    if (idFields.has(_tag) || !random.chance(isPlain ? 1 : 0.5)) return []
    guesses.set(_tag, turn + 1)
    const all = [...new Set(memory.documents.map(({ collection }) => collection!))]
    // First it gets a new text, which may be all that it needs.
    return turn === 0 || all.length === 0
      ? []
      : scene!.idIn(all.at(-1 - ((turn - 1) % all.length))!)
  }

  /** Mostly one that the service has accepted. */
  private fileType({ _tag }: Service.Any): string {
    const { memory, random } = this
    const accepted = memory.calls.findLast(({ call }) => call!.call === _tag)
    const type = accepted && namedIn("type", accepted)[0]?.value
    if (type !== undefined && random.chance(0.8)) return String(type)
    return fileTypes[(2 * this.newTypes++) % fileTypes.length]!
  }

  /** `call` for a newly drawn user, which is likely that of `focus`. */
  withUser(
    service: Service.Any,
    given: Call,
    focus?: Source,
    scene = this.sceneAbout(this.memory.documentsIn(given.payload))
  ): Call | undefined {
    const call = Struct.omit(given, ["user"])
    const { isUserOptional, user: definition } = Service.optionsOf(service)
    if (definition === undefined || (isUserOptional && this.random.chance(0.25))) return call
    const user = (scene && this.drawPerson(definition, scene)) ?? this.drawUser(definition, focus)
    return user === undefined ? undefined : { ...call, user }
  }

  private sceneAbout(sources: ReadonlyArray<Source>, tenant?: Tenant): Scene | undefined {
    return this.memory.people.length > 0
      ? new Scene(this.random, this.memory, sources, tenant)
      : undefined
  }

  /** Undefined for another kind of user, and at times if the option `users` has one of this kind. */
  private drawPerson({ schema }: User.Any, scene: Scene): unknown {
    const { memory, random, users = [] } = this
    const fits = (user: unknown) => Option.isSome(Json.decode(schema, memory.resolve(user)))
    if (users.some(fits) && random.chance(0.25)) return undefined
    const user = { $user: (scene.person() ?? random.pick(memory.people)).person }
    return fits(user) ? user : undefined
  }

  private drawUser({ key, schema }: User.Any, focus: Source | undefined): unknown {
    const { random, users } = this
    if (users !== undefined) {
      const fitting = users.flatMap((user) => Option.toArray(Json.encode(schema, user)))
      if (fitting.length === 0) return undefined
      const earlier = JSON.stringify(focus?.call?.user)
      const same = fitting.find((user) => JSON.stringify(user) === earlier)
      return same !== undefined && random.chance(0.6) ? same : random.pick(fitting)
    }
    const id = this.drawUserId(focus)
    const name = `${key} ${String(this.memory.resolve(id))}`
    if (!this.profiles.has(name)) {
      const shape = Json.sample(schema, 4, random.uint32())
      const profile = Option.map(shape, (json) =>
        this.fill(schema, json, (field, leaf) => [
          ...(field === "id" ? [id] : []),
          ...this.invent(field, leaf)
        ])
      )
      this.profiles.set(name, Option.getOrUndefined(profile))
    }
    return this.profiles.get(name)
  }

  private drawUserId(focus: Source | undefined): Value["written"] {
    const { memory, random } = this
    const { sources } = memory
    const accounts = sources.filter(({ collection = "" }) => holdsUsers.test(collection))
    const owners = (focus?.values ?? []).filter(
      ({ value }) =>
        strangers.includes(value as string) ||
        memory.withId(value).some((each) => accounts.includes(each))
    )
    const ofFocus = Object(focus?.call?.user).id ?? random.pick(owners)?.written
    if (ofFocus !== undefined && random.chance(0.75)) return ofFocus
    // The first accounts act most, so that they meet each other.
    const stored = accounts.length > 0 ? accounts.slice(0, 4) : random.chance(0.2) ? sources : []
    const storedId = random.pick(stored)?.values.find(({ name }) => name === "_id")?.written
    return storedId !== undefined && random.chance(0.85) ? storedId : random.pick(strangers)
  }

  /** Of some sources, the one that has the most fields of `shape`. */
  private focusFor(shape: unknown, sources: ReadonlyArray<Source>): Source | undefined {
    const names = [...new Set(leavesOf(shape).map(([, path]) => nameOf(path)))]
    const scoreOf = (source: Source) =>
      names.filter((name) => namedIn(name, source).length > 0).length + (hasUser(source) ? 0.25 : 0)
    return this.random
      .sample(sources, this.random.pick(contenders))
      .map((source) => ({ source, score: scoreOf(source) }))
      .toSorted((a, b) => b.score - a.score)[0]?.source
  }

  /** Values of the focus, of the documents that it names, and of any source; the best first. */
  private known(
    name: string,
    leaf: unknown,
    focus: Source | undefined,
    sources: ReadonlyArray<Source>,
    mayGuess: boolean
  ): Candidates {
    const { memory, random } = this
    const linked = (focus?.values ?? []).flatMap(({ value }) => memory.withId(value))
    // Without a match by name, as for `author: "ada"`, any value may be the one.
    const any = random.chance(0.4) && mayGuess ? (random.pick(sources)?.values ?? []) : []
    return [named(name, focus ? [focus] : []), named(name, linked), named(name, sources), any]
      .map((values) => values.filter(({ value }) => typeof value === typeof leaf))
      .flatMap((values) => random.pick(values)?.written ?? [])
  }

  private invent(name: string, leaf: unknown): ReadonlyArray<Value["written"]> {
    const { random } = this
    const soonMs = this.memory.nowMs + random.pick(hoursAhead) * 3_600_000
    if (isTime(leaf)) return [DateTime.formatIso(DateTime.makeUnsafe(soonMs))]
    if (typeof leaf === "number") return [random.pick([1, 1, 2, 3, 5, 10, 100])]
    const word = `${name.replaceAll(/[^a-z]/gi, "").toLowerCase() || "value"}${++this.newValues}`
    const address = `${word}@example.com`
    this.invented.add(word).add(address)
    return [
      ...(isDay(leaf) || asksForDay.test(name) ? [this.inventDay()] : []),
      ...(/mail/i.test(name) ? [address] : []),
      word,
      `${word}Aa1`.padEnd(16, "x"),
      address,
      `${word}-Aa1!`,
      `https://example.com/${word}`
    ]
  }

  /** One of the next two weeks. Seven in a row are all the days of the week. */
  private inventDay(): string {
    const days = 1 + ((3 * ++this.newDays) % 14)
    return DateTime.formatIsoDate(DateTime.makeUnsafe(this.memory.nowMs + days * 86_400_000))
  }

  /** Replaces each text and number of `shape` by the first of its candidates that the schema accepts. */
  private fill(
    schema: Schema.Top,
    shape: unknown,
    candidates: (name: string, leaf: unknown, path: Path) => Candidates
  ): unknown {
    let [filled, resolved, issues] = [shape, shape, Json.countIssues(schema, shape)]
    const leaves = leavesOf(shape).slice(0, 100)
    // With people, the ids decide where the other values come from.
    const rankOf = (path: Path) => Number(this.memory.people.length > 0 && !isIdName(nameOf(path)))
    for (const [leaf, path] of leaves.toSorted(([, a], [, b]) => rankOf(a) - rankOf(b))) {
      if (typeof leaf !== "string" && typeof leaf !== "number") continue
      for (const candidate of candidates(nameOf(path), leaf, path)) {
        const next = withPart(resolved, path, this.memory.resolve(candidate))
        const left = Json.countIssues(schema, next)
        if (left > 0 && left >= issues) continue
        ;[filled, resolved, issues] = [withPart(filled, path, candidate), next, left]
        break
      }
    }
    return filled
  }
}

export const isIdName = (name: string): boolean => /(_id|Id|^id)s?$/.test(name)

/** Effect draws no text that passes the usual limits of a line, such as 255 characters. */
const lengthened = (leaf: unknown) =>
  typeof leaf === "string" && leaf.length > 5 ? [leaf.padEnd(300, "x")] : []

const hasUser = ({ call, values }: Source) =>
  call?.user !== undefined || values.some(({ value }) => strangers.includes(value as string))
