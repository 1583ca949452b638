/// <reference lib="es2024.string" />
/** Checks the flow control options of `Queue.make`, and gives them the form that workers use. */
import * as Options from "@distri/rpc/base/Options"
import * as Arr from "effect/Array"
import * as Duration from "effect/Duration"
import * as Predicate from "effect/Predicate"
import type * as Queue from "./options.ts"
import { count } from "../transact/attempts.ts"
import type { Limits } from "./controls.ts"

export interface Policy {
  readonly limits: Limits
  readonly groupLimits: Limits
  /** The group of a decoded job. It throws if the program's function fails or returns no name. */
  readonly groupOf: ((value: unknown) => string) | undefined
}

const ratesMax = 8
const groupMaxLength = 256
const [periodMin, periodMax] = [Duration.millis(100), Duration.days(366)]

const period: Options.Rule = (value) => {
  const verdict = Options.duration(value)
  if (verdict !== true) return verdict
  const bounds = { minimum: periodMin, maximum: periodMax }
  return (
    Duration.between(Duration.fromInputUnsafe(value as Duration.Input), bounds) ||
    `a duration from "100 millis" to "366 days", such as "1 second"`
  )
}

const example = `{ jobs: 5, per: "1 second" }`

const rateOf = (place: string, given: Queue.Rate) => {
  const synonyms = { max: "jobs", limit: "jobs", duration: "per", window: "per", period: "per" }
  Options.checker<Queue.Rate>(place, { jobs: count, per: period }, { synonyms })(given)
  if (Predicate.isNullish(given?.jobs) || Predicate.isNullish(given.per))
    throw new TypeError(`${place} needs both jobs and per, as in ${example}`)
  return { jobs: given.jobs, perMs: Math.ceil(Duration.toMillis(given.per)) }
}

const rate: Options.Rule = (value) =>
  (Arr.ensure(value).every(Predicate.isObject) && Arr.ensure(value).length <= ratesMax) ||
  `${example}, or a list of up to ${ratesMax} such rates`

export const limitsRule: Options.Rule = (value) =>
  Predicate.isObject(value) || `an object, such as { running: 20, rate: ${example} }`

const limitsOf = (place: string, given: Queue.Limits | undefined): Limits => {
  const synonyms = { concurrency: "running", rates: "rate", jobs: `write rate: ${example}` }
  Options.checker<Queue.Limits>(place, { running: count, rate }, { synonyms })(given)
  const rates = Arr.ensure(given?.rate ?? []).map((each) => rateOf(`a rate in ${place}`, each))
  return { ...(Predicate.isNotNullish(given?.running) && { running: given.running }), rates }
}

export const checkGroup = (queue: string, source: string, group: unknown): string => {
  if (typeof group !== "string")
    throw new TypeError(
      `a group of the queue ${queue} is a string, such as a tenant's id, but ${source} is of the type ${typeof group}`
    )
  if (group.length > groupMaxLength)
    throw new TypeError(
      `a group of the queue ${queue} has at most ${groupMaxLength} characters, but ${source} has ${group.length}`
    )
  return group.toWellFormed()
}

export const make = (queue: string, options: Queue.QueueOptions<any>): Policy => {
  const { group, groupLimits, limits } = options
  if (groupLimits && !group)
    throw new TypeError(
      `the option groupLimits of the queue ${queue} needs the option group, such as group: (job) => job.teamId`
    )
  return {
    limits: limitsOf(`the limits of the queue ${queue}`, limits),
    groupLimits: limitsOf(`the groupLimits of the queue ${queue}`, groupLimits),
    groupOf: group
      ? (value) => checkGroup(queue, "the result of its option group", group(value))
      : undefined
  }
}

export const none: Policy = {
  limits: { rates: [] },
  groupLimits: { rates: [] },
  groupOf: undefined
}

export const ratesOf = ({ groupLimits, limits }: Policy) => [...limits.rates, ...groupLimits.rates]

export const limitsRunning = ({ groupLimits, limits }: Policy): boolean =>
  limits.running !== undefined || groupLimits.running !== undefined

export const hasLimits = (policy: Policy): boolean =>
  limitsRunning(policy) || ratesOf(policy).length > 0

export const needsLanes = (policy: Policy): boolean =>
  policy.groupOf !== undefined || hasLimits(policy)
