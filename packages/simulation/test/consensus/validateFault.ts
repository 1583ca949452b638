/**
 * Validates user-supplied faults, such as those read by `pnpm simulate raft --faults`, before a run starts.
 */
import type { Fault } from "./Fault.ts"

/** Returns the requirement that `value` fails ("has to be ..."), or undefined. `names`: the node names. */
type FieldCheck = (value: unknown, names: ReadonlyArray<string>) => string | undefined

const checkNonNegative: FieldCheck = (value) =>
  typeof value === "number" && Number.isFinite(value) && value >= 0
    ? undefined
    : "has to be a number of 0 or more"

const checkRatio: FieldCheck = (value) =>
  typeof value === "number" && value >= 0 && value <= 1
    ? undefined
    : "has to be a number from 0 to 1"

const checkBoolean: FieldCheck = (value) =>
  typeof value === "boolean" ? undefined : "has to be true or false"

const checkName: FieldCheck = (value, names) =>
  names.some((nodeName) => nodeName === value) ? undefined : `has to be one of ${names.join(", ")}`

const checkNameList: FieldCheck = (value, names) =>
  Array.isArray(value) && value.every((item) => checkName(item, names) === undefined)
    ? undefined
    : `has to be a list of names from ${names.join(", ")}`

const oneOf =
  (...choices: ReadonlyArray<string>): FieldCheck =>
  (value) =>
    choices.some((choice) => choice === value)
      ? undefined
      : `has to be one of ${choices.join(", ")}`

const nodeAndPeerFields = { node: checkName, peer: checkName }
const nodeField = { node: checkName }
const durationField = { forMs: checkNonNegative }

/** The fields of each kind, besides `kind` and `at`. */
const fieldsByKind: Readonly<Record<Fault["kind"], Readonly<Record<string, FieldCheck>>>> = {
  partition: {
    ...durationField,
    shape: oneOf("split", "oneWay", "ring"),
    nodes: checkNameList
  },
  storm: {
    ...durationField,
    lossRatio: checkRatio,
    duplicateRatio: checkRatio,
    extraMs: checkNonNegative
  },
  slowLink: { ...durationField, from: checkName, to: checkName, extraMs: checkNonNegative },
  crash: {
    ...nodeField,
    point: oneOf("now", "beforeWrite", "beforeSync", "afterSync", "betweenSends", "beforeAnswer"),
    downMs: checkNonNegative,
    keepRatio: checkRatio,
    isTorn: checkBoolean,
    losesDisk: checkBoolean
  },
  pause: { ...nodeField, ...durationField },
  slowDisk: { ...nodeField, ...durationField, syncMs: checkNonNegative },
  slowApply: { ...nodeField, ...durationField, applyMs: checkNonNegative },
  transfer: nodeAndPeerFields,
  campaign: nodeAndPeerFields,
  forgetLeader: nodeAndPeerFields,
  unreachable: nodeAndPeerFields,
  snapshot: { ...nodeField, keep: checkNonNegative },
  flood: { entries: checkNonNegative },
  add: nodeAndPeerFields,
  promote: nodeAndPeerFields,
  demote: nodeAndPeerFields,
  remove: nodeAndPeerFields,
  replace: nodeAndPeerFields,
  jointReplace: nodeAndPeerFields,
  jointDemote: nodeAndPeerFields
}

/** The node names of a run: the initial voters, and two spares that may join later. */
export const nodeNames = (voterCount: number): ReadonlyArray<string> =>
  Array.from({ length: voterCount + 2 }, (_, index) => `n${index + 1}`)

/** Returns an error message if `fault` is invalid for a cluster with these node names. */
export const validateFault = (fault: unknown, names: ReadonlyArray<string>): string | undefined => {
  if (typeof fault !== "object" || fault === null) return "a fault has to be an object"
  const record = fault as Readonly<Record<string, unknown>>
  const { kind } = record
  if (typeof kind !== "string" || !Object.hasOwn(fieldsByKind, kind)) {
    return `kind is ${JSON.stringify(kind)}, and has to be one of ${Object.keys(fieldsByKind).join(", ")}`
  }
  const checks = { at: checkNonNegative, ...fieldsByKind[kind as Fault["kind"]] }
  for (const [field, check] of Object.entries(checks)) {
    const requirement = check(record[field], names)
    if (requirement !== undefined) {
      return `${field} of a ${kind} is ${JSON.stringify(record[field])}, and ${requirement}`
    }
  }
  return undefined
}
