/** The filter of a table: as JSON, and a row of controls that adds a condition to it. */
import type { FieldShape } from "@distri/features/admin/services/EditServices"
import { h, type View } from "./dom.ts"
import { isObject } from "./form.ts"
import { localTime } from "./formControls.ts"
import { form } from "./widgets.ts"

const operators: Readonly<Record<string, string>> = {
  is: "$eq",
  "is not": "$ne",
  contains: "$contains",
  "is at least": "$gte",
  "is at most": "$lte"
}

type Field = Pick<FieldShape, "name"> & Partial<FieldShape>

export const filterForms = (
  filter: string,
  fields: ReadonlyArray<Field>,
  apply: (filter: string) => unknown,
  ...tools: ReadonlyArray<View>
) => {
  const addCondition = (data: FormData) => {
    const field = fields.find(({ name }) => name === data.get("field"))!
    const [operator, text] = [operators[String(data.get("test"))]!, String(data.get("value"))]
    apply(withCondition(filter, conditionOf(field, operator, text)))
  }
  const names = fields.map(({ name }) => name)
  return h(
    "div",
    { class: "filters" },
    form(
      addCondition,
      select("Field", "field", names),
      select("Test", "test", Object.keys(operators)),
      h("label", {}, "Value", h("input", { name: "value", key: filter })),
      h("button", {}, "Add condition")
    ),
    form(
      (data) => apply(String(data.get("filter")).trim()),
      h(
        "label",
        {},
        "Filter",
        h("input", {
          name: "filter",
          key: filter,
          value: filter,
          placeholder: '{"age": {"$gt": 30}}'
        })
      ),
      h("button", {}, "Find"),
      ...tools
    )
  )
}

const select = (label: string, name: string, options: ReadonlyArray<string>) =>
  h(
    "label",
    { class: "narrow" },
    label,
    h(
      "select",
      { name, "aria-label": label },
      ...options.map((option) => h("option", { key: option, value: option }, option))
    )
  )

const conditionOf = (field: Field, operator: string, text: string): object => {
  const { kind, name } = field
  if (operator === "$contains") return { [name]: { $contains: text } }
  const periods = kind === "date" ? periodsOf(text.trim()) : []
  if (periods.length === 0) {
    const value = valueOf(field, text)
    return { [name]: operator === "$eq" ? value : { [operator]: value } }
  }
  if (operator === "$gte") return { [name]: { $gte: periods[0]!.$gte } }
  if (operator === "$lte") return { [name]: { $lt: periods.at(-1)!.$lt } }
  const matches = periods.map((range) => ({ [name]: range }))
  if (operator === "$ne") return { $nor: matches }
  return matches.length === 1 ? matches[0]! : { $or: matches }
}

/** The database compares by type, so `5` must not be looked for as a text. */
const valueOf = ({ choices, kind }: Field, text: string): unknown => {
  if (kind === "text") return text
  if (kind === "date") return { $date: text.trim() }
  return choices?.find((each) => String(each) === text) ?? parse(text) ?? text
}

const hourMs = 3_600_000

/**
 * A date without a zone is in the browser's, as the table shows it, and stands for its whole day, minute or second
 * (DA64). When the clocks go back, a time comes twice. Any other text has no period, and is left to the server.
 */
const periodsOf = (text: string) => {
  const [, day, time] =
    /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?$/.exec(text) ?? []
  const startMs = Date.parse(`${day}T${time ?? "00:00"}`)
  if (Number.isNaN(startMs)) return []
  if (time === undefined) return [period(startMs, new Date(startMs).setHours(24))]
  const lengthMs = { 5: 60_000, 8: 1000 }[time.length] ?? 1
  return [startMs, startMs + hourMs]
    .filter((ms) => localTime(ms) === localTime(startMs))
    .map((ms) => period(ms, ms + lengthMs))
}

const period = (fromMs: number, toMs: number) => ({
  $gte: { $date: new Date(fromMs) },
  $lt: { $date: new Date(toMs) }
})

const parse = (text: string): unknown => {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** The result matches both (DA64). An object has each name once, so a second condition on a field goes into `$and`. */
const withCondition = (filter: string, condition: object) => {
  const parsed = parse(filter)
  const others = isObject(parsed) ? parsed : {}
  const isTaken = Object.keys(condition).some((name) => Object.hasOwn(others, name))
  const added = isTaken ? { $and: [others["$and"] ?? [], condition].flat() } : condition
  return JSON.stringify({ ...others, ...added })
}
