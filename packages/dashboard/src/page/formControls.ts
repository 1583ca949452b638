/** The control for each kind of field: how it shows a value, and how it reads one. */
import type { FieldShape } from "@distri/features/admin/services/EditServices"
import { h, type View } from "./dom.ts"

type Props = Parameters<typeof h>[1]
/** A text says why the input is wrong. The value `undefined` is an absent field. */
type Parsed = { readonly value: unknown } | string

export interface Control {
  readonly hint: string
  readonly isWide: boolean
  /** `typed` is undefined until the user has changed the control. */
  readonly view: (typed: string | undefined, isReadOnly: boolean, props: Props) => View
  readonly parse: (text: string) => Parsed
}

export interface FieldControl extends Control {
  /** Says what an empty control stands for. */
  readonly placeholder: (isTouched: boolean) => string | undefined
}

const lineMaxLength = 48
const hourMs = 3_600_000

/** A value that is not of the field's kind is shown as JSON, so that the user sees what is wrong with it. */
export const controlFor = (field: FieldShape, value: unknown): FieldControl => {
  const control = controlByKind(field, value) ?? json(value)
  const { isNullable, isOptional, kind } = field
  const parseEmpty = (): Parsed => {
    if (isOptional) return { value: undefined }
    if (isNullable || kind === "none") return { value: null }
    return kind === "text" ? { value: "" } : "A value is required."
  }
  const isEmpty = (text: string) => (kind === "text" ? text : text.trim()) === ""
  return {
    ...control,
    hint: `${control.hint}${isNullable ? " or null" : ""}${isOptional ? ", optional" : ""}`,
    placeholder: (isTouched) => {
      const parsed = isTouched || value === undefined ? parseEmpty() : { value }
      if (typeof parsed === "string" || parsed.value === "") return undefined
      return parsed.value === null ? "null" : "not set"
    },
    parse: (text) => (isEmpty(text) ? parseEmpty() : control.parse(text))
  }
}

const controlByKind = (field: FieldShape, value: unknown) => {
  const isBlank = value === undefined || value === null
  switch (field.kind) {
    case "text":
      return isBlank || typeof value === "string" ? text(value ?? "") : undefined
    case "number":
      return isBlank || typeof value === "number" ? number(value ?? "") : undefined
    case "boolean":
      return choice(field, [true, false], value)
    case "choice":
      return choice(field, field.choices, value)
    case "date":
      return isBlank || isoOf(value) ? date(isoOf(value), ($date) => ({ $date })) : undefined
    case "isoDate":
      return date(typeof value === "string" ? value : undefined, (iso) => iso)
    default:
      return undefined
  }
}

/** The text of a stored date. Undefined for any other value. */
export const isoOf = (value: unknown): string | undefined => {
  const { $date } = Object(value)
  return typeof $date === "string" ? $date : undefined
}

const input =
  (initial: string, own: Props = {}): Control["view"] =>
  (typed, isReadOnly, props) =>
    h("input", { ...own, ...props, value: typed ?? initial, readonly: isReadOnly ? "" : undefined })

const area =
  (initial: string): Control["view"] =>
  (typed, isReadOnly, props) => {
    const lines = initial.split("\n").length + Math.floor(initial.length / 100)
    const own = { rows: Math.min(16, lines + 1), readonly: isReadOnly ? "" : undefined }
    return h("textarea", { ...own, ...props }, typed ?? initial)
  }

const text = (value: string): Control => {
  const isWide = value.length > lineMaxLength || /[\r\n]/.test(value)
  return {
    hint: "text",
    isWide,
    view: (isWide ? area : input)(value),
    // A browser gives every line break as \n.
    parse: (typed) => ({ value: value.includes("\r\n") ? typed.replaceAll("\n", "\r\n") : typed })
  }
}

const number = (value: number | ""): Control => ({
  hint: "number",
  isWide: false,
  view: input(String(value), { inputmode: "decimal" }),
  parse: (typed) => {
    if (!/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(typed.trim()))
      return "Enter a number such as 1200.5, without other separators."
    const isExact = /[.e]/i.test(typed) || Number.isSafeInteger(Number(typed))
    return isExact && Number.isFinite(Number(typed))
      ? { value: Number(typed) }
      : "This number has too many digits."
  }
})

const labelOf = (option: string) => (option.startsWith('"') ? JSON.parse(option) : option)

/** An option's value is its JSON. A stored value that is no choice is listed too. */
const choice = (field: FieldShape, choices: ReadonlyArray<unknown>, value: unknown): Control => {
  const initial = value === undefined || value === null ? "" : JSON.stringify(value)
  const blank = field.isOptional || field.isNullable ? [""] : []
  const valid = choices.map((each) => JSON.stringify(each))
  const options = [...new Set([...blank, ...valid, initial])]
  return {
    hint: "choice",
    isWide: false,
    view: (typed, isReadOnly, props) =>
      h(
        "select",
        { ...props, disabled: isReadOnly ? "" : undefined },
        ...options.map((option) =>
          h(
            "option",
            { value: option, selected: option === (typed ?? initial) ? "" : undefined },
            `${labelOf(option) || "–"}${option === "" || valid.includes(option) ? "" : " (not allowed)"}`
          )
        )
      ),
    parse: (option) => ({ value: JSON.parse(option) })
  }
}

/** As `2026-01-31 13:00:00`, in the browser's zone. Swedish writes a date that way. */
export const localTime = (at: string | number) => new Date(at).toLocaleString("sv")

const date = (iso: string | undefined, wrap: (iso: string) => unknown): Control => ({
  hint: `time in ${Intl.DateTimeFormat().resolvedOptions().timeZone}`,
  isWide: false,
  view: input(iso ? localTime(iso).replace(" ", "T") : "", { type: "datetime-local", step: 1 }),
  parse: (typed) => {
    const first = new Date(typed).getTime()
    if (Number.isNaN(first)) return "Enter a valid date."
    // When the clocks go back, an hour comes twice. The one that is nearer to the stored time is meant.
    const distanceOf = (ms: number) => Math.abs(ms - Date.parse(iso ?? typed))
    const [meant] = [first, first + hourMs]
      .toSorted((a, b) => distanceOf(a) - distanceOf(b))
      .map((ms) => new Date(ms).toISOString())
      .filter((each) => localTime(each).includes(` ${typed.split("T")[1]}`))
    return meant ? { value: wrap(meant) } : "This time does not exist because of a clock change."
  }
})

const json = (value: unknown): Control => ({
  hint: "JSON",
  isWide: true,
  view: area(value === undefined ? "" : JSON.stringify(value, undefined, 2)),
  parse: (typed) => {
    try {
      return { value: JSON.parse(typed, refuseRounding) }
    } catch (error) {
      return `${(error as Error).message}.`
    }
  }
})

const refuseRounding = (_: string, value: unknown, context?: { readonly source?: string }) => {
  if (typeof value !== "number") return value
  const isRounded = /^-?\d+$/.test(context?.source ?? "") && String(value) !== context!.source
  if (Number.isFinite(value) && (Number.isSafeInteger(value) || !isRounded)) return value
  throw new Error(
    `The number ${context?.source ?? value} has too many digits; write it as a string`
  )
}
