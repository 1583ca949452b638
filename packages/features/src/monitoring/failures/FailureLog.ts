/**
 * Holds the last failures of a node in bounded memory (DA31).
 *
 * An exact repeat only raises a count. Failures that differ in nothing but their user, numbers and quoted names form
 * a *family*, which has a limit of its own. So has each kind, and a full one drops from the service that has the most.
 */
import type { Failure, FailureFilter } from "./FailureService.ts"

export const limits = {
  perKind: 200,
  perFamily: 25,
  references: 10_000,
  nameBytes: 256,
  messageBytes: 1000,
  stackBytes: 4000
}

/** Its texts are masked already. */
export type Occurrence = Omit<Failure, "id" | "node" | "firstMs" | "count">

interface Entry {
  failure: Failure
  /** The position of its latest repeat among all occurrences. */
  position: number
  readonly family: Family
}

interface Family {
  readonly key: string
  /** The least recent first, as in every set here. */
  readonly entries: Set<Entry>
}

/** It does not hold on to an entry, so that the limits of entries bound the memory. */
interface Referenced extends Pick<Failure, "atMs" | "id" | "user"> {
  readonly family: Family
}

interface Prepared {
  /** Of its family. */
  readonly key: string
  readonly occurrence: Occurrence
}

export class FailureLog {
  readonly startedMs: number
  readonly #node: string
  readonly #kinds = new Map<string, Set<Entry>>()
  readonly #families = new Map<string, Family>()
  readonly #references = new Map<string, Referenced>()
  #position = 0
  #last: Prepared | undefined

  constructor(node: string, startedMs: number) {
    this.#node = node
    this.startedMs = startedMs
  }

  get cursor(): string {
    return `${this.startedMs}-${this.#position}`
  }

  add(given: Occurrence): void {
    const { key, occurrence: next } = this.#prepare(given)
    const family = this.#families.get(key) ?? { key, entries: new Set() }
    const ofKind = this.#kinds.get(next.kind) ?? new Set()
    const position = ++this.#position
    const earlier = [...family.entries].find(({ failure }) => isRepeat(failure, next))
    if (earlier !== undefined) this.#drop(earlier)
    const {
      count = 0,
      firstMs = next.atMs,
      id = `${this.#node}/${this.cursor}`
    } = earlier?.failure ?? {}
    const failure = { id, node: this.#node, ...next, firstMs, count: count + 1 }
    const entry = { failure, position, family }
    family.entries.add(entry)
    this.#families.set(key, family)
    this.#kinds.set(next.kind, ofKind.add(entry))
    // Each action of an operator matters, however like the others it is.
    if (family.entries.size > limits.perFamily && next.kind !== "operator")
      this.#drop(family.entries.values().next().value!)
    if (ofKind.size > limits.perKind) this.#drop(oldestOfBusiest(ofKind))
    if (next.reference === undefined) return
    this.#references.set(next.reference, { id, family, atMs: next.atMs, user: next.user })
    if (this.#references.size > limits.references)
      this.#references.delete(this.#references.keys().next().value!)
  }

  /** Oldest first. */
  list({ kind, search = "", service, user }: FailureFilter, after = ""): Array<Failure> {
    const run = `${this.startedMs}-`
    const from = after.startsWith(run) ? Number(after.slice(run.length)) : 0
    const entries = [...this.#kinds.values()]
      .flatMap((ofKind) => [...ofKind])
      .toSorted((a, b) => a.position - b.position)
    const text = search.trim().toLowerCase()
    const referenced = referencesIn(text).flatMap((each) => this.#find(each, entries) ?? [])
    return (referenced.length > 0 ? referenced : entries.filter((each) => hasText(each, text)))
      .filter((entry) => entry.position > from)
      .map(({ failure }) => failure)
      .filter((failure) => kind === undefined || failure.kind === kind)
      .filter((failure) => service === undefined || concerns(failure, service))
      .filter((failure) => user === undefined || failure.user === user)
  }

  /** In a flood, one failure follows another that differs only in its user, so the work on its texts is reused. */
  #prepare(given: Occurrence): Prepared {
    const { atMs, kind, message, reference, service, stack, user } = given
    const last = this.#last?.occurrence
    const isAlike = last?.kind === kind && last.service === service && last.message === message
    if (isAlike && last.stack === stack && reference === undefined) {
      const occurrence = { ...last, atMs, reference, user: user && clip(user, limits.nameBytes) }
      return { key: this.#last!.key, occurrence }
    }
    const occurrence = clipped(given)
    return (this.#last = { key: familyKeyOf(occurrence), occurrence })
  }

  /** If the entry of a reference has been dropped, the latest of its family stands in: it has the same frames. */
  #find(reference: string, entries: ReadonlyArray<Entry>): Entry | undefined {
    const found = this.#references.get(reference)
    if (found === undefined) return entries.find(({ failure }) => failure.reference === reference)
    const { atMs, family, id, user } = found
    const own = [...family.entries].find(({ failure }) => failure.id === id)
    const entry = own ?? [...family.entries].at(-1)
    if (entry === undefined) return undefined
    const once = own === undefined && { id, count: 1, firstMs: atMs }
    return { ...entry, failure: { ...entry.failure, atMs, user, reference, ...once } }
  }

  #drop(entry: Entry): void {
    const { failure, family } = entry
    this.#kinds.get(failure.kind)!.delete(entry)
    family.entries.delete(entry)
    if (family.entries.size === 0) this.#families.delete(family.key)
  }
}

/** The database warns from a fiber of its own, and begins with the name of the handler. */
const concerns = ({ message, service }: Failure, name: string) =>
  service === undefined ? message.startsWith(`${name} `) : service === name

const isRepeat = (one: Occurrence, other: Occurrence) =>
  one.user === other.user && one.message === other.message && one.stack === other.stack

/** A hash, because references keep a family for longer than its entries. */
const familyKeyOf = ({ kind, message, service, stack = "" }: Occurrence) => {
  const frames = stack.match(/^ +at .*/gm) ?? []
  const text = `${service} ${message.replaceAll(/"[^"]*"|[\w-]+/g, withoutName)} ${frames}`
  let [low, high] = [0x811c9dc5, 0]
  for (let at = 0; at < text.length; at += 1) {
    low = Math.imul(low ^ text.charCodeAt(at), 0x01000193)
    high = (Math.imul(high, 31) + text.charCodeAt(at)) | 0
  }
  return `${kind} ${low} ${high}`
}

const withoutName = (word: string) => (/["\d]/.test(word) ? "#" : word)

const oldestOfBusiest = (entries: ReadonlySet<Entry>) => {
  const counts = new Map<string | undefined, number>()
  for (const { failure } of entries)
    counts.set(failure.service, (counts.get(failure.service) ?? 0) + 1)
  const most = Math.max(...counts.values())
  return [...entries].find(({ failure }) => counts.get(failure.service) === most)!
}

/** The forms that `Endpoint`, the gateway, live queries and `RequestTable` give to a reference. */
const referencePattern = /\b(?:[\da-f]{8}|(?:live|interrupted)-\d+)\b/g

/** A reference that was read out over the phone may have spaces in it. */
const referencesIn = (text: string) => [
  ...new Set(`${text} ${text.replaceAll(/\s/g, "")}`.match(referencePattern))
]

const hasText = ({ failure: { message, reference, service, stack, user } }: Entry, text: string) =>
  text === "" ||
  [message, reference, service, stack, user].some((each) => each?.toLowerCase().includes(text))

const clipped = ({ atMs, kind, message, reference, service, stack, user }: Occurrence) => ({
  kind,
  atMs,
  service: service && clip(service, limits.nameBytes),
  user: user && clip(user, limits.nameBytes),
  reference: reference && clip(reference, limits.nameBytes),
  message: clip(message, limits.messageBytes),
  stack: stack && clip(stack, limits.stackBytes)
})

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()]

/** Also copies a short text, because a slice keeps the whole string in memory from which it was cut. */
const clip = (text: string, maxBytes: number) => {
  const bytes = encoder.encode(text.slice(0, maxBytes + 1))
  if (bytes.length <= maxBytes) return decoder.decode(bytes)
  let end = maxBytes - "...".length
  // The bytes that continue a character begin with the bits 10.
  while (bytes[end]! >> 6 === 0b10) end -= 1
  return `${decoder.decode(bytes.subarray(0, end))}...`
}
