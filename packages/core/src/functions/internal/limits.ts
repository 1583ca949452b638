/** The limits of a handler that depend on the amount of data, each with its cure. */
import { batchMax, large, readsMax } from "@distri/store/command/Limits"
import { InvalidCommand } from "@distri/store/command/Refusal"

export interface Limit {
  readonly max: number
  /** Completes "at most 10000 ...". */
  readonly what: string
  readonly cure: string
}

const inParts = "do a part, and publish an event whose consumer does the next part"

export const writes: Limit = {
  max: large.writesMax,
  what: "writes",
  cure: `change many documents with one updateAll or deleteAll, or ${inParts}`
}
export const reads: Limit = {
  max: large.readsMax,
  what: "reads",
  cure: "read many documents with one find"
}
export const searches: Limit = {
  max: readsMax,
  what: "reads and writes by filter",
  cure: "join their filters with $in"
}
export const changes: Limit = {
  max: large.changesMax,
  what: "changed documents",
  cure: inParts
}
export const updatedBytes: Limit = {
  max: large.updatedMaxBytes,
  what: "bytes of updated documents",
  cure: inParts
}

export const errorOf = ({ cure, max, what }: Limit): Error =>
  new Error(`a mutation may have at most ${max} ${what}; ${cure}`)

/** Not the error of `upgradeNeeded`, at which a call goes to another node: a pinned language is no passing fault. */
export const needsLanguage4 = (outdated: ReadonlyArray<string>) =>
  new InvalidCommand({
    path: "",
    issue: `a mutation with more than ${batchMax - 1} writes or ${readsMax} reads needs language 4 on every node, but ${outdated.join(", ")}. Until then each document of addAll is a write, and so is each match of a deleteAll other than the largest. Upgrade these nodes, or remove their option. Nothing was written`
  })
