/** Turns the calls of two tenants' founders into those of people who may have no right to them (SIM63). */
import * as Parts from "@distri/rpc/codec/values/Parts"
import * as Service from "@distri/rpc/service/Service"
import * as Struct from "effect/Struct"
import type { Caller } from "./Caller.ts"
import { writes } from "./Calls.ts"
import * as Json from "./json.ts"
import type { Memory } from "./Memory.ts"
import { type Call, isReference, leavesOf } from "./script/Script.ts"
import { lonerOf, type Tenant } from "./tenants.ts"

const mixesMax = 4

/** `calls` has one for each of `tenants`. The first tenant is the victim, and the second the intruder's. */
export const intrusions = (
  { caller, memory }: { readonly caller: Caller; readonly memory: Memory },
  service: Service.Any,
  tenants: ReadonlyArray<Tenant>,
  calls: ReadonlyArray<Call | undefined>
): ReadonlyArray<Call> => {
  const [[victim, other], [foreign, own]] = [tenants, calls]
  if (victim === undefined || foreign === undefined) return []
  const as = (person: string | undefined, call: Call | undefined) =>
    (person && call && caller.asPerson(service, call, person)) || []
  const outsider = other?.seats.find(({ person }) => !victim.has(person))?.person
  const roles = new Set([victim.seats[0]!.role])
  // A role that one tenant lacks is tried in the other.
  const colleagues = tenants.flatMap(({ seats }, at) =>
    seats
      .slice(1)
      .flatMap(({ person, role }) =>
        roles.has(role) ? [] : (roles.add(role), as(person, calls[at]))
      )
  )
  const mixes = own === undefined ? [] : mixesOf(memory, service, own, foreign)
  return [
    mixes.flatMap((call) => (call.user === undefined ? call : as(outsider, call))),
    as(outsider, foreign),
    as(lonerOf(memory), foreign),
    Service.optionsOf(service).isUserOptional ? Struct.omit(foreign, ["user"]) : [],
    colleagues
  ].flat()
}

/** `own`, each time with one field of `foreign`: an id, a token, a file, or what a read looks for. */
const mixesOf = (
  memory: Memory,
  service: Service.Any,
  own: Call,
  foreign: Call
): ReadonlyArray<Call> => {
  const fields = Object.entries(Object(foreign.payload))
  if (fields.length < 2 || Array.isArray(own.payload) || isReference(foreign.payload)) return []
  const isTheirs = (part: unknown) =>
    !writes(service) ||
    leavesOf(part).some(([leaf]) => isReference(leaf) || memory.withId(leaf).length > 0)
  const differing = fields.filter(
    ([key, part]) =>
      isTheirs(part) && JSON.stringify(part) !== JSON.stringify(Object(own.payload)[key])
  )
  // With only one such field, nothing of their own is left.
  return (differing.length > 1 ? differing : [])
    .map(([key, part]) => ({ ...own, payload: { ...Object(own.payload), [key]: part } }))
    .filter(
      ({ payload }) => Json.countIssues(Parts.of(service).payload, memory.resolve(payload)) === 0
    )
    .slice(0, mixesMax)
}
