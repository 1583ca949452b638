/** Formats a finding as a test that repeats it. */
import type { CheckOptions } from "./CheckOptions.ts"
import type { Finding } from "./runScript.ts"
import { type Call, callsOf, isReference, leavesOf, type Step } from "./script/Script.ts"

export const formatTest = ({ rule, script, subject }: Finding, options: CheckOptions): string => {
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
