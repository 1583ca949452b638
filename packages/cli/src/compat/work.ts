/**
 * Compares the workflows, entities, queues and topics of two releases (CM15).
 *
 * A node leaves work that it cannot read to a node that can. So what the old release has stored waits for good if
 * the new one cannot read it, while new work waits only as long as old nodes run. A message that is not persisted
 * is a call between two nodes, and fails instead.
 */
import * as Array from "effect/Array"
import * as Result from "effect/Result"
import type { Definition, Kind } from "./release.ts"
import { compareStored } from "./storedJson.ts"

/** `old` and `new` describe what each release has at `path`. */
export interface Difference {
  readonly kind: Kind
  readonly name: string
  readonly path: string
  readonly old: string
  readonly new: string
  readonly outcome: "waits" | "fails" | "unsafe" | "dropped" | "check"
  readonly advice: string
}

export interface Comparison {
  readonly compatible: boolean
  readonly differences: ReadonlyArray<Difference>
}

/** `oldWork`: what the old release stores or calls, on new nodes. `newWork`: the reverse. */
export const compareWork = (olds: ReadonlyArray<Definition>, news: ReadonlyArray<Definition>) => {
  const pairs = olds.flatMap((old) => counterpartsOf(old, news).map((next) => ({ old, next })))
  const removed = olds.filter((old) => counterpartsOf(old, news).length === 0)
  const added = news.filter((next) => counterpartsOf(next, olds).length === 0)
  return {
    oldWork: comparisonOf([
      ...removed.map(removal),
      ...pairs.flatMap((pair) => [...compareSettings(pair), ...compareSchemas(pair, "old")])
    ]),
    newWork: comparisonOf([
      ...added.map(addition),
      ...pairs.flatMap((pair) => compareSchemas(pair, "new"))
    ])
  }
}

export const isBreaking = ({ outcome }: Difference) => outcome !== "dropped" && outcome !== "check"

interface Pair {
  readonly old: Definition
  readonly next: Definition
}

/** Of several with the same name, the one that is exported in the same place. If none is, all of them. */
const counterpartsOf = (definition: Definition, others: ReadonlyArray<Definition>) => {
  const named = others.filter(
    ({ kind, name }) => kind === definition.kind && name === definition.name
  )
  const inPlace = named.filter(({ exportPath }) => exportPath === definition.exportPath)
  return inPlace.length > 0 ? inPlace : named
}

const comparisonOf = (differences: ReadonlyArray<Difference>): Comparison => ({
  compatible: !differences.some(isBreaking),
  differences: Array.dedupe(differences)
})

/** For each way in which releases differ, its outcome and what to do about it. */
const verdicts = {
  removed: [
    "waits",
    "Keep the definition and its handler until all of its stored work has finished."
  ],
  removedCall: ["fails", "Keep it for one release after its last caller is gone."],
  removedStep: [
    "check",
    "Results are stored by name. If it was renamed, a run that already completed the step repeats it, or waits for it again."
  ],
  added: ["waits", "The work resumes when an upgraded node runs it."],
  addedCall: ["fails", "Retry these calls, or make them only after all nodes are upgraded."],
  addedStep: [
    "check",
    "A run that has already passed this point executes the step when it resumes."
  ],
  unreadableOld: [
    "waits",
    "Accept the stored format too: make new fields optional, and use a union of the old and new types."
  ],
  unreadableNew: ["waits", "The work resumes when an upgraded node runs it."],
  removedField: [
    "waits",
    "Keep the field as optional until no stored work has it. If it was renamed, keep its stored name with Schema.encodeKeys."
  ],
  oldCall: ["fails", "Keep the old format, or add the changed message under a new name."],
  newCall: ["fails", "Retry these calls, or make them only after all nodes are upgraded."],
  droppedOld: ["dropped", "If the field was renamed, keep its stored name with Schema.encodeKeys."],
  droppedNew: [
    "dropped",
    "If old nodes must not ignore the field, set it only after all nodes are upgraded."
  ],
  stream: ["unsafe", "Add the changed message under a new name."],
  unpersisted: [
    "unsafe",
    "Stored messages would no longer survive a node shutdown or crash. Keep ClusterSchema.Persisted, and add the call under a new name."
  ],
  persisted: ["check", "The message is durable only after all nodes are upgraded."],
  shardGroup: [
    "unsafe",
    "Stored work stays in its group, so one id would run in two places. Keep the group, or use a new name."
  ],
  shardGroupCode: ["check", "Each id must keep its group, or it runs in two places."],
  idempotencyKey: [
    "check",
    "Each payload must keep its key, or a retried start creates a second run."
  ]
} as const

const difference = (
  { kind, name }: Definition,
  verdict: keyof typeof verdicts,
  [path, old, next]: readonly [path: string, old: string, next: string]
): Difference => {
  const [outcome, advice] = verdicts[verdict]
  return { kind, name, path, old, new: next, outcome, advice }
}

/** A step is not sent to a node. Only the body of its workflow asks for it. */
const isStep = ({ kind }: Definition) => kind === "activity" || kind === "deferred"

const removal = (old: Definition) => {
  const verdict = isStep(old) ? "removedStep" : old.isCall ? "removedCall" : "removed"
  return difference(old, verdict, ["", `this ${old.kind}`, "nothing"])
}

const addition = (next: Definition) => {
  const verdict = isStep(next) ? "addedStep" : next.isCall ? "addedCall" : "added"
  return difference(next, verdict, ["", "nothing", `this ${next.kind}`])
}

/** Compares the values of the work that the release `origin` starts. */
const compareSchemas = ({ old, next }: Pair, origin: "old" | "new") =>
  (["payload", "result", "error"] as const).flatMap((part) => {
    const [oldSchema, newSchema] = [old.schemas[part], next.schemas[part]]
    if (oldSchema === undefined || newSchema === undefined) return []
    const isCall = (origin === "old" ? old : next).isCall === true
    // The other release answers a call. Stored results are those of the release that has started the work.
    const oldWrites = (origin === "old") !== (isCall && part !== "payload")
    const rejected = isCall
      ? (`${origin}Call` as const)
      : oldWrites
        ? "unreadableOld"
        : "unreadableNew"
    // Only a caller drops unknown fields, as it does in the result of a service (WF135).
    const isReply = part !== "payload" && (old.kind === "workflow" || old.kind === "message")
    const dropped = oldWrites ? "droppedOld" : "droppedNew"
    const unknown = isReply ? dropped : rejected === "unreadableOld" ? "removedField" : rejected
    const mismatches = oldWrites
      ? compareStored(oldSchema, newSchema)
      : compareStored(newSchema, oldSchema)
    return mismatches.map(({ isDropped, path, read, written }) =>
      difference(
        old,
        isDropped ? unknown : rejected,
        oldWrites ? [part + path, written, read] : [part + path, read, written]
      )
    )
  })

const compareSettings = ({ old, next }: Pair): ReadonlyArray<Difference> => {
  const compareBy = (
    verdict: keyof typeof verdicts,
    path: string,
    describe: (definition: Definition) => string
  ) =>
    describe(old) === describe(next)
      ? []
      : [difference(old, verdict, [path, describe(old), describe(next)])]
  const groups = compareBy("shardGroup", "shard group", sampleShardGroup)
  return [
    ...compareBy("stream", "result", ({ isStream }) => (isStream ? "a stream" : "no stream")),
    ...compareBy(old.isCall ? "persisted" : "unpersisted", "", ({ isCall }) =>
      isCall ? "a call" : "a persisted message"
    ),
    ...(groups.length > 0
      ? groups
      : compareBy("shardGroupCode", "shard group", ({ shardGroup }) => codeOf(shardGroup))),
    ...compareBy("idempotencyKey", "idempotencyKey", ({ idempotencyKey }) => codeOf(idempotencyKey))
  ]
}

/** A group is a function of the id, which may reject an id that the program would not use. */
const sampleShardGroup = ({ shardGroup }: Definition) =>
  Result.try(() => JSON.stringify(shardGroup?.("1" as never) ?? null)).pipe(
    Result.getOrElse(() => "a group by id")
  )

const codeOf = (code: unknown) => `\`${String(code).replaceAll(/\s+/g, " ")}\``
