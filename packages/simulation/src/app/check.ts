/**
 * Tests an application without a hand-written client. Calls are drawn from the schemas of its services, and what
 * the program declares is the oracle. SPEC.md lists the rules (SIM).
 *
 * ```
 *   drawSteps, Caller --steps--> Player --calls--> the nodes --> Oracle --finding--> shrinkScript --> formatTest
 *          ^-------------------- Memory <--results and documents--'
 * ```
 */
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import { InvalidRun } from "../program/Options.ts"
import { readEnvironmentInt, SimulationFailed } from "../program/SimulationFailed.ts"
import { type Application, type CheckOptions, findIssue, nodeOf } from "./CheckOptions.ts"
import * as Coverage from "./Coverage.ts"
import { nodesFor } from "./drawSteps.ts"
import * as Exposure from "./exposures/Exposure.ts"
import { isRehearsal, rehearse } from "./rehearsal.ts"
import { diagnoseStall, type Finding, type Outcome, runScript } from "./runScript.ts"
import { shrinkScript } from "./shrinkScript.ts"
import { type Call, callsOf, isReference, leavesOf, type Step } from "./script/Script.ts"

export { type Application, type CheckOptions, isRehearsal }

/** Plain data, so that threads can send it. */
export interface SeedResult extends Outcome {
  readonly seed: number
}

/** @category models */
export interface CheckReport {
  /** By service: how many calls have `"succeeded"`, and how many ended in each error. */
  readonly coverage: Coverage.Coverage
  readonly neverSucceeded: ReadonlyArray<string>
  /** The reads whose results were all empty, so that a leak in them would not show. */
  readonly neverReturnedData: ReadonlyArray<string>
  /** The calls that have reached past the rules of their caller. */
  readonly exposures: ReadonlyArray<Exposure.Exposure>
}

const defaultSeeds = 10

/**
 * Runs the application under drawn calls and faults, and prints how many calls succeeded. Fails at the first seed
 * that breaks a rule, with a test of a few calls that repeats the failure.
 *
 * @category constructors
 */
export const check = Effect.fnUntraced(function* (
  app: Application,
  options: CheckOptions = {}
): Effect.fn.Return<CheckReport, InvalidRun | SimulationFailed> {
  yield* validate(app, options)
  const { replay, seeds = defaultSeeds } = options
  const only = replay?.seed ?? (yield* readEnvironmentInt("SEED"))
  const all = typeof seeds === "number" ? Array.from({ length: seeds }, (_, at) => at + 1) : seeds
  let [coverage, access] = [Coverage.empty, Exposure.none]
  let exposed: Finding | undefined
  const warnings: Record<string, string> = {}
  for (const seed of only === undefined ? all : [only]) {
    const { finding, ...result } = yield* checkSeed(app, options, seed)
    coverage = Coverage.merge(coverage, result.coverage)
    access = Exposure.merge(access, result.access)
    Object.assign(warnings, result.warnings)
    exposed ??= result.exposed?.[0]
    // Otherwise a test that a change of the program has outdated would pass for ever.
    if (replay && result.unmade) {
      const problem = `the step "${result.unmade.call}" of the replay option cannot run: it does not match its schemas, or refers to a result or document that this run lacks. Update the test, or delete it`
      return yield* new InvalidRun({ problem })
    }
    if (finding === undefined) {
      for (const note of result.notes ?? []) yield* Console.log(note)
      continue
    }
    const text = replay
      ? describe(finding)
      : `seed ${seed}: ${yield* explain(app, options, finding)}`
    return yield* new SimulationFailed({ text })
  }
  for (const warning of Object.values(warnings)) yield* Console.log(warning)
  const tables = [Coverage.describe(coverage), ...Exposure.describe(access)]
  if (exposed !== undefined) {
    const text = replay
      ? describe(exposed)
      : `seed ${exposed.script.seed}: ${yield* explain(app, options, exposed)}`
    return yield* new SimulationFailed({ text: [text, "", ...tables].join("\n") })
  }
  // One seed that is repeated need not reach what all do, nor need the few calls of a rehearsal.
  const isWhole = only === undefined && !isRehearsal(options)
  const shortfall = isWhole && Coverage.findShortfall(coverage, options.coverageMin)
  if (shortfall)
    return yield* new SimulationFailed({
      text: `${Coverage.describe(coverage)}\nCoverage: ${shortfall}`
    })
  if (replay === undefined) yield* Console.log(tables.join("\n"))
  return {
    coverage: Coverage.withoutHints(coverage),
    neverSucceeded: Coverage.neverSucceeded(coverage),
    neverReturnedData: Coverage.neverReturnedData(coverage),
    exposures: access.exposures
  }
})

export const checkSeed = Effect.fnUntraced(function* (
  app: Application,
  options: CheckOptions,
  seed: number
): Effect.fn.Return<SeedResult, InvalidRun> {
  yield* validate(app, options)
  if (isRehearsal(options)) return { seed, ...(yield* rehearse(app, options, seed)) }
  const plan = options.replay ?? { seed, nodes: nodesFor(seed) }
  const outcome = yield* runScript(nodeOf(app), options, plan)
  return { seed, ...(yield* diagnoseStall(nodeOf(app), options, plan, outcome)) }
})

/** Shrinks a finding, and describes it. `onRun` gets the number of runs so far. */
export const explain = Effect.fnUntraced(function* (
  app: Application,
  options: CheckOptions,
  finding: Finding,
  onRun: (runs: number) => void = () => {}
) {
  if (isRehearsal(options)) return describe(finding)
  // Each run would start real I/O again, or use up its budget.
  if (["Stray", "BudgetExceeded", "Livelock", "Setup"].includes(finding.rule))
    return describe(finding)
  let runs = 0
  const smallest = yield* shrinkScript(finding, (script) =>
    Effect.map(Effect.orDie(runScript(nodeOf(app), options, script)), (outcome) => {
      onRun(++runs)
      return outcome.finding ?? outcome.exposed?.find(({ subject }) => subject === finding.subject)
    })
  )
  if (smallest === undefined)
    return `${describe(finding)}\n\nReplaying the same calls does not reproduce the failure. The program keeps state between runs, such as a module-level variable; move that state into a layer.`
  return `${describe(smallest)}\n\nThis test reproduces the failure:\n\n${formatTest(smallest, options)}`
})

const describe = ({ detail, rule }: Finding) => `${rule}: ${detail}`

const validate = (app: Application, options: CheckOptions) => {
  const problem = findIssue(app, options)
  return problem === undefined ? Effect.void : Effect.fail(new InvalidRun({ problem }))
}

/** Formats a finding as a test that repeats it. */
const formatTest = ({ rule, script, subject }: Finding, options: CheckOptions): string => {
  const { nodes, seed, steps } = script
  const hasOptions = Object.keys(options).some((name) => name !== "seeds" && name !== "replay")
  const used = new Set(steps.flatMap(idsUsedBy))
  const formatCall = ({ at, call, id, live, payload, user }: Call) =>
    format({ id: used.has(id!) ? id : undefined, at, call, live, user, payload })
  const formatStep = (step: Step): string => {
    if ("again" in step || "signOut" in step) return format(step)
    if ("call" in step) return formatCall(step)
    if (!("together" in step))
      return format({ ...step, id: used.has(step.id!) ? step.id : undefined })
    const fields = [
      ...(used.has(step.id!) ? [`id: ${step.id}`] : []),
      `together: ${block("[]", step.together.map(formatCall))}`,
      ...(step.faults?.length ? [`faults: ${block("[]", step.faults.map(format))}`] : [])
    ]
    return block("{}", fields)
  }
  const replay = block("{}", [
    `seed: ${seed}`,
    `nodes: ${nodes}`,
    `steps: ${block("[]", steps.map(formatStep))}`
  ])
  const argument = block("{}", [...(hasOptions ? ["...options"] : []), `replay: ${replay}`])
  const check = `Sim.check(app, ${argument}).pipe(Effect.runPromise)`
  return `test(${format(`${rule} ${subject}`.trim())}, { timeout: 0 }, () =>\n${indent(check)}\n)`
}

const idsUsedBy = (step: Step): ReadonlyArray<number> =>
  "again" in step
    ? [step.again]
    : leavesOf("route" in step ? step : callsOf(step)).flatMap(([leaf]) =>
        isReference(leaf) && !("$user" in leaf) ? ("by" in leaf ? leaf.by : leaf.$result) : []
      )

const indent = (text: string) => text.replaceAll(/^/gm, "  ")

const block = ([open, close]: string, items: ReadonlyArray<string>) =>
  items.length === 0 ? `${open}${close}` : `${open}\n${indent(items.join(",\n"))}\n${close}`

/** JSON as JavaScript, on one line. Brackets keep `__proto__` an ordinary key. */
const format = (json: unknown): string => {
  if (Array.isArray(json)) return `[${json.map(format).join(", ")}]`
  if (json === null || typeof json !== "object")
    return JSON.stringify(json).replaceAll(/[\u007f-\u009f\u2028\u2029]/g, escapeCharacter)
  const fields = Object.entries(json)
    .filter(([, value]) => value !== undefined)
    .map(
      ([key, value]) =>
        `${/^(?!__proto__)[a-z_$][\w$]*$/i.test(key) ? key : `[${format(key)}]`}: ${format(value)}`
    )
  return fields.length === 0 ? "{}" : `{ ${fields.join(", ")} }`
}

const escapeCharacter = (character: string) =>
  `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`
