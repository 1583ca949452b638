/** The filter of a table: as JSON, and a row of controls that adds a condition to it. */
import type { FieldShape } from "@distri/core/cloud/EditServices"
import { h, type View } from "./dom.ts"
import { isObject } from "./form.ts"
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
    const value = operator === "$contains" ? text : valueOf(field, text)
    apply(withCondition(filter, field.name, operator === "$eq" ? value : { [operator]: value }))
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

/** The database compares by type, so `5` must not be looked for as a text. */
const valueOf = ({ choices, kind }: Field, text: string): unknown => {
  if (kind === "text") return text
  if (kind === "date") return { $date: toIso(text.trim()) }
  return choices?.find((each) => String(each) === text) ?? parse(text) ?? text
}

/** A date without a zone is in the browser's, as the table shows it. The server refuses any other text. */
const toIso = (text: string) => {
  const [, day, time = "00:00"] = /^(\d{4}-\d\d-\d\d)(?:[ T]([\d:.]+))?$/.exec(text) ?? []
  return new Date(`${day}T${time}`).toJSON() ?? text
}

const parse = (text: string): unknown => {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

const isBound = (value: unknown) => isObject(value) && ("$gte" in value || "$lte" in value)

/** Two bounds of a field make a range. Any other condition on the same field replaces the one before. */
const withCondition = (filter: string, name: string, condition: unknown) => {
  const parsed = parse(filter)
  const others = isObject(parsed) ? parsed : {}
  const isRange = isBound(others[name]) && isBound(condition)
  const merged = isRange ? Object.assign({}, others[name], condition) : condition
  return JSON.stringify({ ...others, [name]: merged })
}
