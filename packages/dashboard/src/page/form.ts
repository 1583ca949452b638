/** A form for a value of a known shape: a document, or the payload of a call. What it cannot lay out is edited as JSON. */
import type {
  FieldIssue,
  FieldShape,
  ValueShape
} from "@distri/features/admin/services/EditServices"
import { h, redraw, type View } from "./dom.ts"
import { type FieldControl, controlFor } from "./formControls.ts"
import { errorMessage } from "./widgets.ts"

export type Shape = ValueShape

type Fields = Readonly<Record<string, unknown>>

export interface FormOptions {
  /** Names the control of a value that is no object. Default "Value". */
  readonly label?: string
  /** The `typed` of an earlier form. */
  readonly typed?: ReadonlyMap<string, string> | undefined
  readonly isReadOnly?: (field: string) => boolean
  /** Stands below a field, such as the link of a reference. */
  readonly noteOn?: (field: string, value: unknown) => View
}

export const jsonShape: Shape = { kind: "json", isNullable: false, choices: [], fields: [] }

/** The name of the only field of a value that is no object. */
const whole = ""

export const isObject = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value)

let formCount = 0

export class ShapeForm {
  /** In the keys of the controls, so that those of a new form forget what was typed. */
  readonly #id = `form-${++formCount}`
  readonly #options: FormOptions
  readonly #isWhole: boolean
  readonly #initial: ReadonlyMap<string, unknown>
  readonly #fields: ReadonlyArray<readonly [FieldShape, FieldControl]>
  /** The text of each field that the user has touched. The others keep their value exactly. */
  readonly typed: Map<string, string>
  #issues: ReadonlyArray<FieldIssue> = []

  /** Without `initial`, the form is empty. */
  constructor(shape: Shape, initial?: unknown, options: FormOptions = {}) {
    this.#options = options
    this.typed = new Map(options.typed)
    this.#isWhole = shape.kind !== "object"
    const entries = this.#isWhole ? [[whole, initial] as const] : Object.entries(initial ?? {})
    this.#initial = new Map(entries)
    const declared = this.#isWhole ? [{ ...shape, name: whole, isOptional: false }] : shape.fields
    const others = entries
      .filter(([name]) => !declared.some((field) => field.name === name))
      .map(([name]) => ({ ...jsonShape, name, isOptional: true }))
    this.#fields = [...declared, ...others].map((field) => [
      field,
      controlFor(field, this.#initial.get(field.name))
    ])
  }

  get isTouched() {
    return this.typed.size > 0
  }

  view(): ReadonlyArray<View> {
    const general = this.#issues.filter((issue) => !this.#fields.some(([f]) => this.#is(f, issue)))
    const fields = this.#fields.filter(([{ kind }]) => kind !== "none")
    return [
      h(
        "div",
        { class: "fields", key: this.#id },
        ...fields.map((each, at) => this.#fieldView(...each, at))
      ),
      errorMessage(general.map((issue) => describe(issue, 0)).join("; ") || undefined)
    ]
  }

  /** Undefined if a field is wrong, which is then marked. */
  read(): { readonly value: unknown } | undefined {
    const issues: Array<FieldIssue> = []
    const entries = this.#fields.flatMap(([{ name }, control]) => {
      const text = this.typed.get(name)
      const isKept = text === undefined && this.#initial.get(name) !== undefined
      const parsed = isKept ? { value: this.#initial.get(name) } : control.parse(text ?? "")
      if (typeof parsed === "string")
        issues.push({ path: this.#isWhole ? [] : [name], message: parsed })
      return typeof parsed === "string" || parsed.value === undefined ? [] : [[name, parsed.value]]
    })
    this.showIssues(issues)
    if (issues.length > 0) return undefined
    return { value: this.#isWhole ? (entries[0]?.[1] ?? null) : Object.fromEntries(entries) }
  }

  /** Marks the fields, and moves the focus to the first. */
  showIssues(issues: ReadonlyArray<FieldIssue>, { movesFocus = true } = {}) {
    this.#issues = issues
    if (issues.length === 0 || !movesFocus) return
    redraw()
    document.querySelector<HTMLElement>(`[id^="${this.#id}-"][aria-invalid="true"]`)?.focus()
  }

  #is({ name }: FieldShape, { path }: FieldIssue) {
    return this.#isWhole || path[0] === name
  }

  #fieldView(field: FieldShape, control: FieldControl, position: number) {
    const { isReadOnly, label = "Value", noteOn } = this.#options
    const { name } = field
    const id = `${this.#id}-${position}`
    const issues = this.#issues.filter((issue) => this.#is(field, issue))
    const text = issues.map((issue) => describe(issue, this.#isWhole ? 0 : 1)).join("; ")
    const oninput = ({ target }: Event) => {
      this.typed.set(name, (target as HTMLInputElement).value)
      redraw()
    }
    return h(
      "div",
      { class: control.isWide ? "field wide" : "field" },
      h(
        "div",
        {},
        h("label", { for: id }, name || label),
        h("span", { class: "muted" }, control.hint)
      ),
      control.view(this.typed.get(name), isReadOnly?.(name) ?? false, {
        id,
        oninput,
        placeholder: control.placeholder(this.typed.has(name)),
        "aria-invalid": issues.length > 0,
        "aria-describedby": text ? `${id}-issue` : undefined
      }),
      text && h("p", { id: `${id}-issue`, class: "critical", role: "alert" }, text),
      noteOn?.(name, this.#initial.get(name))
    )
  }
}

/** Leaves out the first `depth` segments of the path, which the label shows. */
const describe = ({ message, path }: FieldIssue, depth: number) =>
  path.length > depth ? `${path.slice(depth).join(".")}: ${message}` : message
