/** Shrinks a failing script to fewer nodes, steps, faults and concurrent calls that still break the same rule. */
import * as Effect from "effect/Effect"
import { listShrinker, shrink, type Shrinker } from "../fault/shrink.ts"
import type { Fault } from "../program/Fault.ts"
import type { Finding } from "./runScript.ts"
import type { Burst, Call, Script, Step } from "./script/Script.ts"

const runsMax = 300
/** In a longer script, the steps that a failure needs are too scattered for halving. */
const longSteps = 40

/** Tries each of some simpler scripts once. */
const trying =
  (simpler: (script: Script) => Script | false): Shrinker<Script> =>
  (script, stillFails) => {
    const candidate = simpler(script)
    if (candidate === false) return Effect.succeed(script)
    return Effect.map(stillFails(candidate), (fails) => (fails ? candidate : script))
  }

const withoutFaults = (step: Step): Step => ("together" in step ? { ...step, faults: [] } : step)

/** Applies the shrinkers of a burst to each burst in turn. */
const inEachBurst =
  (shrinkerAt: (at: number) => Shrinker<Script>): Shrinker<Script> =>
  (script, stillFails) =>
    Effect.reduce(
      script.steps,
      () => script,
      (smallest, step, at) =>
        "together" in step ? shrinkerAt(at)(smallest, stillFails) : Effect.succeed(smallest)
    )

const burstAt = ({ steps }: Script, at: number) => steps[at] as Burst

const withBurst = (script: Script, at: number, parts: Partial<Burst>): Script => ({
  ...script,
  steps: script.steps.with(at, { ...burstAt(script, at), ...parts })
})

/** Without the steps that have written nothing, except the last few. */
const onlyWriting = ({ script, writing = [] }: Finding): Script => ({
  ...script,
  steps: script.steps.filter(
    (step, at, { length }) =>
      at >= length - 8 || !("id" in step) || "signUp" in step || writing.includes(step.id!)
  )
})

const kindOf = (step: Step) => ("call" in step ? step.call : Object.keys(step).join())

/** Leaves out all calls of a service at once, or all bursts. */
const byKind = listShrinker<Script, string>(
  ({ steps }) => (steps.length > longSteps ? [...new Set(steps.map(kindOf))].toReversed() : []),
  (script, kinds) => ({
    ...script,
    steps: script.steps.filter((step) => kinds.includes(kindOf(step)))
  })
)

const shrinkers: ReadonlyArray<Shrinker<Script>> = [
  // First, because it makes all later runs cheap.
  trying(
    (script) => script.nodes > 1 && { ...script, nodes: 1, steps: script.steps.map(withoutFaults) }
  ),
  byKind,
  listShrinker<Script, Step>(
    ({ steps }) => steps,
    (script, steps) => ({ ...script, steps })
  ),
  inEachBurst((at) =>
    listShrinker<Script, Fault>(
      (script) => burstAt(script, at).faults ?? [],
      (script, faults) => withBurst(script, at, { faults })
    )
  ),
  inEachBurst((at) =>
    listShrinker<Script, Call>(
      (script) => burstAt(script, at).together,
      (script, together) => withBurst(script, at, { together })
    )
  )
]

/** Undefined if the script does not fail again. */
export const shrinkScript = Effect.fnUntraced(function* (
  finding: Finding,
  run: (script: Script) => Effect.Effect<Finding | undefined>
) {
  let smallest = finding
  const stillFails = (script: Script) =>
    Effect.map(run(script), (found) => {
      const isSame = found?.rule === finding.rule && found.subject === finding.subject
      if (isSame) smallest = found
      return isSame
    })
  const isCut = finding.script.steps.length > longSteps && (yield* stillFails(onlyWriting(finding)))
  if (!isCut && !(yield* stillFails(finding.script))) return undefined
  yield* shrink(smallest.script, shrinkers, stillFails, runsMax)
  return smallest
})
