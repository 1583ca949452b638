/** What the `Explorer` learns about a service, from the calls of it. */
import type * as Service from "@distri/rpc/service/Service"
import { writes } from "./Calls.ts"
import { isUpload } from "./files.ts"
import type { Memory, Source } from "./Memory.ts"
import { type Call, isReference, leavesOf } from "./script/Script.ts"

export interface Lead {
  readonly service: Service.Any
  readonly successes: Array<Call>
  /** Of its first success, and until then of its latest try. */
  sequence: ReadonlyArray<Lead>
  /** Those whose ids that call had. */
  collections: ReadonlyArray<string | undefined>
  /** The reads and uploads whose results it has taken up. */
  needs: ReadonlyArray<Lead>
  /** The collections to which it has added. */
  readonly makes: Set<string | undefined>
  tries: number
  /** Whether a result has had anything in it. */
  hasShown?: boolean
  destroys?: boolean
  /** Whether that call took up what another user had made, as an invitation. Such sequences bring people together. */
  isHandover?: boolean
  endsSessions?: boolean
}

/** Those whose ids a call has, or else whose tokens. */
export const documentsOf = (memory: Memory, { payload }: Call): ReadonlyArray<Source> => {
  const named = memory.documentsIn(payload)
  if (named.length > 0) return named
  const tokens = leavesOf(payload).filter(([leaf]) => isReference(leaf) && !("$user" in leaf))
  return tokens.flatMap(([leaf]) => memory.holdersOf(memory.resolve(leaf)))
}

/** The reads and uploads whose results a call has. */
export const needsOf = (
  memory: Memory,
  leads: ReadonlyArray<Lead>,
  { call, payload }: Call
): ReadonlyArray<Lead> => {
  const tags = leavesOf(payload).map(([leaf]) => memory.callWithId(Object(leaf).$result)?.call)
  return leads.filter(
    ({ service }) =>
      service._tag !== call &&
      tags.includes(service._tag) &&
      (!writes(service) || isUpload(service))
  )
}

export const isOfAnother = (memory: Memory, call: Call): boolean => {
  const makers = memory.documentsIn(call.payload).flatMap((each) => memory.makerOf(each) ?? [])
  return makers.length > 0 && !makers.includes(memory.makerOf({ call })!)
}

/** The services that have written the youngest of these documents. */
export const pastOf = (
  memory: Memory,
  leads: ReadonlyArray<Lead>,
  documents: ReadonlyArray<Source>
): ReadonlyArray<Lead> => {
  const [steps = []] = documents.map((each) => each.steps!).toSorted((a, b) => b[0]! - a[0]!)
  const tags = new Set(steps.map((id) => memory.callWithId(id)?.call))
  return [...tags].flatMap((tag) => leads.filter(({ service }) => service._tag === tag))
}
