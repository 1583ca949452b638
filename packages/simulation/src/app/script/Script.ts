/**
 * What the client of `Sim.check` did in one run, as plain data: it can be shrunk, printed, and run again.
 *
 * Users and payloads are JSON. A value that the program has made up, such as an id, differs once a step is left out,
 * so the script has a `Reference` in its place.
 */
import type * as Service from "@distri/rpc/service/Service"
import type { Fault } from "../../program/Fault.ts"

export type Path = ReadonlyArray<string | number>

export type Reference =
  /** The user who has signed up under this name, or a part of it. */
  | { readonly $user: string; readonly path?: Path }
  /** A part of the result of the call with this id. */
  | { readonly $result: number; readonly path: Path }
  /** A part of a document of this collection: of the `nth` (from 0) that appeared during the step `by`. */
  | { readonly $stored: string; readonly by: number; readonly nth?: number; readonly path: Path }

export interface Call {
  readonly id?: number
  readonly call: string
  readonly user?: unknown
  readonly payload?: unknown
  /** Follows the query until the run ends. */
  readonly live?: true
  /** In a `Burst`: the ms from its start. Default 0. */
  readonly at?: number
}

/** Repeats the `keyed` call with this id, under the same idempotency key. */
export interface Again {
  readonly again: number
}

/** Calls that do not wait for each other. All faults end with the burst. */
export interface Burst {
  readonly id?: number
  readonly together: ReadonlyArray<Call>
  readonly faults?: ReadonlyArray<Fault>
}

/** Makes the person of this name a user. */
export interface SignUp {
  readonly id?: number
  readonly signUp: string
}

export interface SignOut {
  readonly signOut: string
}

/** Sets the clocks ahead until the delayed jobs have run. */
export interface Wait {
  readonly id?: number
  readonly wait: "jobs"
  /** Jobs that are due later than this stay pending. */
  readonly withinMs?: number
}

/** A request without a login to a route, such as `POST /hooks/:id`. A `body` that is a text is sent as it is. */
export interface RouteCall {
  readonly id?: number
  readonly route: string
  readonly params?: unknown
  readonly body?: unknown
}

export type Step = Call | Again | Burst | SignUp | SignOut | Wait | RouteCall

export interface Script {
  readonly seed: number
  readonly nodes: number
  readonly steps: ReadonlyArray<Step>
}

export const callsOf = (step: Step): ReadonlyArray<Call> =>
  "together" in step ? step.together : "call" in step ? [step] : []

export const isReference = (value: unknown): value is Reference =>
  typeof Object(value).$result === "number" ||
  typeof (Object(value).$stored ?? Object(value).$user) === "string"

/** Rebuilds a JSON value. A reference counts as a leaf. */
export const mapLeaves = (
  json: unknown,
  change: (leaf: unknown, path: Path) => unknown,
  path: Path = []
): unknown => {
  if (Array.isArray(json)) return json.map((each, at) => mapLeaves(each, change, [...path, at]))
  if (json === null || typeof json !== "object" || isReference(json)) return change(json, path)
  return Object.fromEntries(
    Object.entries(json).map(([key, each]) => [key, mapLeaves(each, change, [...path, key])])
  )
}

export const leavesOf = (json: unknown): ReadonlyArray<readonly [unknown, Path]> => {
  const leaves: Array<readonly [unknown, Path]> = []
  const visit = (part: unknown, path: Path): void => {
    if (part === null || typeof part !== "object" || isReference(part)) leaves.push([part, path])
    else if (Array.isArray(part)) part.forEach((each, at) => visit(each, [...path, at]))
    else for (const [key, each] of Object.entries(part)) visit(each, [...path, key])
  }
  visit(json, [])
  return leaves
}

/** A copy of `json` that has `part` at `path`. */
export const withPart = (json: unknown, [key, ...rest]: Path, part: unknown): unknown => {
  if (key === undefined) return part
  const inner = withPart(Object(json)[key], rest, part)
  return Array.isArray(json) ? json.with(key as number, inner) : { ...Object(json), [key]: inner }
}

/** A call whose references are resolved. */
export interface Request {
  readonly call: Call
  readonly service: Service.Any
  readonly user: { readonly id: string } | undefined
  readonly payload: unknown
}
