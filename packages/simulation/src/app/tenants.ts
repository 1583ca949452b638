/**
 * Finds the links between the documents of a run, and the tenants that they form.
 *
 * No program declares its tenants. A *seat* is a document that names a person and another document, and has a role or
 * is called a membership. The topmost document that it leads to is a tenant, and owns all that lead to it too.
 * Links through people are not followed: they would join all tenants.
 */
import type * as Service from "@distri/rpc/service/Service"
import { writes } from "./Calls.ts"
import { isKey, type Memory, type Source, type Value } from "./Memory.ts"
import { type Call, leavesOf } from "./script/Script.ts"

export interface Seat {
  readonly person: string
  readonly role: unknown
}

export interface Tenant {
  readonly id: unknown
  readonly collection: string | undefined
  /** Of those who are signed in. The first is the founder's: an owner's, or else the oldest. */
  readonly seats: ReadonlyArray<Seat>
  owns(document: Source): boolean
  has(person: string | undefined): boolean
  /** Whether a document or a call names no other tenant. */
  admits(source: Source): boolean
}

const isPersonal = ({ name }: Value): boolean => name === "userId" || name === "email"

export const isOf = ({ values }: Source, text: unknown): boolean =>
  values.some((each) => each.value === text && isPersonal(each))

const idOf = ({ values }: Source) => values.find(isKey)?.value

const personalTexts = ({ people }: Memory) =>
  new Map(
    people.flatMap(({ person, values }) =>
      values.filter(isPersonal).map(({ value }) => [value, person] as const)
    )
  )

/** The names of its maker, and of those whose id or address it has. */
export const peopleNamedBy = (
  memory: Memory,
  source: Source
): ReadonlyArray<string | undefined> => {
  const [names, personal] = [[memory.makerOf(source)], memory.derive(personalTexts)]
  for (const { value } of source.values) if (personal.has(value)) names.push(personal.get(value))
  return names
}

/** These, the documents that they name, and so on. */
export const above = (memory: Memory, sources: ReadonlyArray<Source>): ReadonlyArray<Source> => {
  const [found, personal] = [new Set(sources), memory.derive(personalTexts)]
  for (const { values } of found)
    for (const { value } of values)
      if (!personal.has(value)) for (const each of memory.withId(value)) found.add(each)
  return [...found]
}

/** These, and the documents that name one of them. */
export const beside = (memory: Memory, sources: ReadonlyArray<Source>): ReadonlyArray<Source> => {
  const namers = memory.derive(findNamers)
  return [...new Set(sources.flatMap((each) => namers.get(idOf(each)) ?? []))]
}

/** By each text, the documents that have it. */
const findNamers = ({ documents }: Memory) => {
  const namers = new Map<unknown, Array<Source>>()
  for (const document of documents)
    for (const { value } of document.values) {
      if (typeof value !== "string") continue
      if (!namers.has(value)) namers.set(value, [])
      namers.get(value)!.push(document)
    }
  return namers
}

/** By the id of a tenant, its seats. */
const findSeats = (memory: Memory) => {
  const seats = new Map<unknown, Array<Seat & { readonly since: number }>>()
  for (const document of memory.documents) {
    const role = document.values.find(({ name }) => /^roles?$/.test(name))?.value
    if (role === undefined && !/member|seat/i.test(document.collection!)) continue
    // An invitation has only an address.
    const { person } =
      memory.people.find(({ values }) =>
        values.some(
          ({ name, value }) =>
            name === "userId" && document.values.some((each) => each.value === value)
        )
      ) ?? {}
    if (person === undefined || /invit/i.test(document.collection!)) continue
    const top = above(memory, [document]).at(-1)!
    if (idOf(top) === idOf(document) || top.isDeleted) continue
    seats.set(idOf(top), [
      ...(seats.get(idOf(top)) ?? []),
      { person, role, since: document.steps![0]! }
    ])
  }
  return seats
}

const findTenants = (memory: Memory): ReadonlyArray<Tenant> => {
  const seatsById = findSeats(memory)
  const known = new Map<Source, ReadonlyArray<unknown>>()
  const idsAbove = (source: Source) => {
    if (!known.has(source))
      known.set(
        source,
        above(memory, [source])
          .map(idOf)
          .filter((id) => seatsById.has(id))
      )
    return known.get(source)!
  }
  return [...seatsById].map(([id, seats]) => ({
    id,
    collection: memory.withId(id).toSorted((a, b) => a.steps![0]! - b.steps![0]!)[0]!.collection,
    seats: seats.toSorted((a, b) => rankOf(a) - rankOf(b) || a.since - b.since),
    owns: (document) => idsAbove(document).includes(id),
    has: (person) => seats.some((seat) => seat.person === person),
    admits: (source) => idsAbove(source).every((each) => each === id)
  }))
}

/** Those with somebody who is signed in, and first those with the most roles and people. */
export const tenantsOf = (memory: Memory): ReadonlyArray<Tenant> => {
  const present = new Set(memory.signedIn.map(({ person }) => person))
  return memory
    .derive(findTenants)
    .map((each) => ({ ...each, seats: each.seats.filter(({ person }) => present.has(person)) }))
    .filter(({ seats }) => seats.length > 0)
    .toSorted((a, b) => rolesIn(b) - rolesIn(a) || b.seats.length - a.seats.length)
}

const rolesIn = ({ seats }: Tenant) => new Set(seats.map(({ role }) => role)).size

/** Somebody who is signed in and has no tenant. */
export const lonerOf = (memory: Memory): string | undefined => {
  const tenants = memory.derive(findTenants)
  return memory.signedIn.findLast(({ person }) => !tenants.some((each) => each.has(person)))?.person
}

export const isDestructive = (service: Service.Any): boolean =>
  writes(service) &&
  /delete|destroy|remove|purge|erase|wipe|close|leave|dissolve/i.test(service._tag)

/** Only its name can tell before the first call. It must name nothing but a tenant. */
export const mayDestroy = (memory: Memory, service: Service.Any, { payload }: Call): boolean => {
  const ids = tenantsOf(memory).map(({ id }) => id)
  if (!isDestructive(service) || ids.length === 0) return false
  const documents = memory.documentsIn(payload)
  if (documents.length === 0) return leavesOf(payload ?? {}).length === 0
  return documents.every((each) => ids.includes(idOf(each)))
}

/** Whether a call has deleted much of what was stored, by the counts of the documents. */
export const isSweep = (before: number, after: number): boolean =>
  before - after >= Math.max(6, before / 3)

/** Whether most other documents name this one. */
export const isHub = (memory: Memory, document: Source): boolean =>
  beside(memory, [document]).length > Math.max(3, memory.documents.length / 2)

const rankOf = ({ role }: Seat) => Number(role !== "owner")
