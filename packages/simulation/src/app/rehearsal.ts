/**
 * Rehearses a deploy: starts the previous release from a backup, replaces it node by node, and rolls back (SIM31).
 *
 * If anything goes wrong, a second run replaces the previous release by itself. What goes wrong there too is not
 * the deploy's fault, and is only mentioned (SIM32). Nothing is shrunk: a finding names its documents or service.
 */
import * as Effect from "effect/Effect"
import { InvalidRun } from "../program/Options.ts"
import { type Application, type CheckOptions, nodeOf } from "./CheckOptions.ts"
import * as BackupFile from "./rehearsalBackup.ts"
import { describe, type Finding, isCertain, keyOf } from "./rehearsalFindings.ts"
import { run } from "./rehearsalRun.ts"

export const isRehearsal = ({ from, previous }: CheckOptions): boolean =>
  from !== undefined || previous !== undefined

const isEarly = ({ phase }: Finding) => phase === "before the deploy"
const isNote = ({ rule }: Finding) => rule === "Note"
const isOfRollback = ({ phase }: Finding) => phase.endsWith("rollback")

const withoutInvariants =
  "A rehearsal checks no invariants; to check them, run without the from and previous options."

const rollbackAdvice =
  "The deploy works, but cannot be rolled back. Deploy it in two steps: first a release that can read the new format, then the release that writes it. To accept the risk, set the option rollback: false."

/** Returns all findings as one, under the rule of the first. Fails if the backup is missing or damaged. */
export const rehearse = Effect.fnUntraced(function* (
  app: Application,
  options: CheckOptions,
  seed: number
) {
  const { from, invariants, previous, replay, rollback = true } = options
  if (replay !== undefined)
    return yield* new InvalidRun({
      problem: "a rehearsal has no steps to replay; repeat it by its seed"
    })
  const backup =
    from === undefined
      ? undefined
      : yield* Effect.mapError(
          BackupFile.read(from),
          ({ issue }) => new InvalidRun({ problem: issue })
        )
  const old = nodeOf(previous ?? app)
  const plan = { ...options, seed, backup, old, new: nodeOf(app), rollback: rollback && !!previous }
  const { coverage, findings } = yield* run(plan)
  const all = [...findings.values()].filter((each) => !isNote(each))
  const remarks = [...findings.values()].filter((each) => isNote(each) && !isEarly(each))
  const control =
    previous === undefined || all.every(isEarly) || all.some(isCertain)
      ? undefined
      : (yield* run({ ...plan, new: old, rollback: all.some(isOfRollback) })).findings
  // A run that has ended early has shown nothing, so it must not pass.
  const isOld = (each: Finding) =>
    previous !== undefined &&
    each.subject !== "the run" &&
    (isEarly(each) || control?.has(keyOf(each)) === true)
  const blamed = all.filter((each) => !isOld(each))
  const notes = [
    ...all.filter(isOld).map((each) => `also without the deploy, ${describe(each)}`),
    ...remarks.map(describe)
  ]
  const [first] = blamed
  const advice = first && isOfRollback(first) ? [rollbackAdvice] : []
  const detail = [...blamed.map(describe), ...advice, ...notes].join("\n")
  const script = { seed, nodes: 3, steps: [] }
  const finding = first && { rule: first.rule, subject: first.subject, detail, script }
  return {
    ...(finding && { finding }),
    notes: [...notes, ...(invariants ? [withoutInvariants] : [])],
    coverage
  }
})
