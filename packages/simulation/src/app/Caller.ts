/**
 * Draws calls that have a chance to succeed. A value from the schema gives the shape. Its texts and numbers are
 * then replaced, as far as the schema allows: by those of one earlier call or document, by others of the same
 * name, or by readable new ones. A few keep what the schema gave, however odd.
 * Once people have signed up, a `Scene` chooses the known values and the user.
 */
import * as Parts from "@distri/core/rpc/codec/Parts"
import * as Service from "@distri/core/rpc/Service"
import type * as User from "@distri/core/rpc/User"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type { Random } from "../random/Random.ts"
import { fileTypes, withUploads } from "./files.ts"
import * as Json from "./json.ts"
import { type Memory, named, nameOf, type Source, type Value } from "./Memory.ts"
import { Scene } from "./Scene.ts"
import { type Call, leavesOf, mapLeaves } from "./Script.ts"

const strangers = ["ada", "bob", "eve"]
const hoursAhead = [-48, -1, 1, 24, 24 * 7, 24 * 60]
const holdsUsers = /user|account|member|people|person|customer|profile|player|author/i
/** So many sources compete to be the one that a call takes its values from. */
const contenders = [3, 10, 60]

export class Caller {
  private readonly random: Random
  private readonly memory: Memory
  private readonly users: ReadonlyArray<unknown> | undefined
  /** The share of calls with odd values. Most runs have few, so that they get far. */
  private readonly oddRatio: number
  /** A user keeps its other fields, such as a role. */
  private readonly profiles = new Map<string, unknown>()
  private newValues = 0

  constructor(random: Random, memory: Memory, users: ReadonlyArray<unknown> | undefined) {
    this.random = random
    this.memory = memory
    this.users = users
    this.oddRatio = random.pick([0, 0.05, 0.3])
  }

  /** `newRatio`: the chance of new values instead of known ones. `about`: for a `Scene`. Undefined if nothing can be drawn. */
  draw(service: Service.Any, newRatio = 0.15, about: ReadonlyArray<Source> = []): Call | undefined {
    const { random } = this
    const { payload: schema } = Parts.of(service)
    const isOdd = random.chance(this.oddRatio)
    const shape = Json.sample(schema, random.pick(isOdd ? [0, 8, 100] : [2, 4]), random.uint32())
    if (Option.isNone(shape)) return undefined
    const scene = this.sceneAbout(about)
    const sources = scene
      ? []
      : random.chance(0.85)
        ? this.memory.currentSources
        : this.memory.sources
    const focus = this.focusFor(shape.value, sources)
    const knownRatio = random.chance(newRatio) ? 0.1 : random.pick([0.8, 1, 1])
    const payload = this.fill(schema, shape.value, (name, leaf) => {
      if (isOdd && random.chance(0.5)) return scene ? lengthened(leaf) : []
      if (name === "type" && Parts.of(service).file) return [random.pick(fileTypes)]
      if (scene && Json.literalsOf(schema).has(leaf)) return []
      if (scene) return [...scene.value(name, leaf, knownRatio), ...this.invent(name, leaf)]
      const known = random.chance(knownRatio) ? this.known(name, leaf, focus, sources) : []
      return [...known, ...this.invent(name, leaf)]
    })
    if (Json.countIssues(schema, this.memory.resolve(payload)) > 0) return undefined
    const call = this.withUser(
      service,
      { call: service._tag, ...(payload !== null && { payload }) },
      focus,
      scene
    )
    return call && withUploads(call, this.memory, random)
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

  private sceneAbout(sources: ReadonlyArray<Source>): Scene | undefined {
    return this.memory.people.length > 0 ? new Scene(this.random, this.memory, sources) : undefined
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
      names.filter((name) => named(name, [source]).length > 0).length + (hasUser(source) ? 0.25 : 0)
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
    sources: ReadonlyArray<Source>
  ): ReadonlyArray<Value["written"]> {
    const { memory, random } = this
    const linked = (focus?.values ?? []).flatMap(({ value }) => memory.withId(value))
    // Without a match by name, as for `author: "ada"`, any value may be the one.
    const any = random.chance(0.4) ? (random.pick(sources)?.values ?? []) : []
    return [named(name, focus ? [focus] : []), named(name, linked), named(name, sources), any]
      .map((values) => values.filter(({ value }) => typeof value === typeof leaf))
      .flatMap((values) => random.pick(values)?.written ?? [])
  }

  private invent(name: string, leaf: unknown): ReadonlyArray<Value["written"]> {
    const { random } = this
    const soonMs = this.memory.nowMs + random.pick(hoursAhead) * 3_600_000
    if (/^[+-]?\d+-\d\d-\d\dT/.test(String(leaf)))
      return [DateTime.formatIso(DateTime.makeUnsafe(soonMs))]
    if (typeof leaf === "number") return [random.pick([1, 1, 2, 3, 5, 10, 100])]
    const word = `${name.replaceAll(/[^a-z]/gi, "").toLowerCase() || "value"}${++this.newValues}`
    const address = `${word}@example.com`
    return [
      ...(/mail/i.test(name) ? [address] : []),
      word,
      `${word}Aa1`.padEnd(16, "x"),
      address,
      `${word}-Aa1!`,
      `https://example.com/${word}`
    ]
  }

  /** Replaces each text and number of `shape` by the first of its candidates that the schema accepts. */
  private fill(
    schema: Schema.Top,
    shape: unknown,
    candidates: (name: string, leaf: unknown) => ReadonlyArray<Value["written"]>
  ): unknown {
    let [filled, issues] = [shape, Json.countIssues(schema, shape)]
    for (const [leaf, path] of leavesOf(shape).slice(0, 100)) {
      if (typeof leaf !== "string" && typeof leaf !== "number") continue
      const place = JSON.stringify(path)
      for (const candidate of candidates(nameOf(path), leaf)) {
        const next = mapLeaves(filled, (each, at) =>
          JSON.stringify(at) === place ? candidate : each
        )
        const left = Json.countIssues(schema, this.memory.resolve(next))
        if (left > 0 && left >= issues) continue
        filled = next
        issues = left
        break
      }
    }
    return filled
  }
}

/** Effect draws no text that passes the usual limits of a line, such as 255 characters. */
const lengthened = (leaf: unknown) =>
  typeof leaf === "string" && leaf.length > 5 ? [leaf.padEnd(300, "x")] : []

const hasUser = ({ call, values }: Source) =>
  call?.user !== undefined || values.some(({ value }) => strangers.includes(value as string))
