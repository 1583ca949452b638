/** The form that calls a service, and its reply. */
import { h, redraw, type View } from "./dom.ts"
import { type Shape, ShapeForm } from "./form.ts"
import { bytes, millis, number } from "./format.ts"
import { Refused, request, sleep } from "./http.ts"
import { href } from "./router.ts"
import { button, errorMessage, form, link, preformatted } from "./widgets.ts"

const repeatDelayMs = 100
const shownBytesMax = 100_000

export class CallForm {
  readonly #service: string
  readonly #closeSignal: AbortSignal
  #fields: ShapeForm | undefined
  #shapeKey: string | undefined
  #isPlain = false
  #isBusy = false
  #isRepeating = false
  #progress = ""
  #replyView: View
  #lastError: Error | undefined
  #downloadUrl = ""

  constructor(service: string, closeSignal: AbortSignal) {
    this.#service = service
    this.#closeSignal = closeSignal
    closeSignal.addEventListener("abort", () => URL.revokeObjectURL(this.#downloadUrl))
  }

  /** Without a `shape`, the payload is plain text or a file. `user.as` fills the field of the user. */
  view(shape: Shape | undefined, user: { readonly as: string | undefined } | undefined) {
    this.#followShape(shape)
    const fields = this.#isPlain ? undefined : this.#fields
    return [
      form(
        (data) => this.#submit(data, fields),
        user && userField(user.as),
        h("div", { class: "payload" }, ...(fields?.view() ?? plainFields())),
        h("button", { class: "primary", "aria-disabled": this.#isBusy }, "Call"),
        h("button", { name: "repeat", "aria-disabled": this.#isBusy }, "Call repeatedly"),
        this.#isRepeating && button("Stop", () => (this.#isRepeating = false)),
        shape &&
          button("Edit as JSON", () => (this.#isPlain = !this.#isPlain), {
            "aria-pressed": this.#isPlain
          })
      ),
      // Screen readers announce each change of a `status`, which is too often while calls repeat.
      h("p", { role: this.#isRepeating ? undefined : "status" }, this.#progress),
      this.#replyView,
      errorMessage(this.#lastError?.message),
      ...problemDetails(this.#lastError)
    ]
  }

  /** What was typed stays until a deploy changes the shape. */
  #followShape(shape: Shape | undefined) {
    const key = JSON.stringify(shape)
    // A node that restarts has no shape for a moment.
    if (shape === undefined || key === this.#shapeKey) return
    this.#shapeKey = key
    this.#fields = new ShapeForm(shape, undefined, { label: "Payload" })
  }

  async #submit(data: FormData, fields: ShapeForm | undefined) {
    if (this.#isBusy) return
    const body = bodyOf(data, fields)
    if (body === undefined) return
    const query = { service: this.#service, ...userParameter(String(data.get("as") ?? "").trim()) }
    this.#isBusy = true
    this.#isRepeating = data.has("repeat")
    this.#replyView = this.#lastError = undefined
    this.#progress = "Calling…"
    let [succeeded, failed] = [0, 0]
    do {
      const startedMs = performance.now()
      if (await this.#call(query, body)) succeeded++
      else failed++
      const lastCallMs = performance.now() - startedMs
      this.#progress = data.has("repeat")
        ? `${number(succeeded)} succeeded, ${number(failed)} failed, ${millis(lastCallMs)}`
        : `${failed ? "Failed" : "Succeeded"} in ${millis(lastCallMs)}`
      redraw()
      if (this.#isRepeating) await sleep(repeatDelayMs)
    } while (this.#isRepeating && !this.#closeSignal.aborted)
    this.#isBusy = false
  }

  /** Returns whether the call succeeded. */
  async #call(query: Record<string, string>, body: BodyInit) {
    try {
      const response = await request("call", query, { method: "POST", body })
      this.#replyView = await this.#renderReply(await response.blob())
      return true
    } catch (error) {
      this.#lastError = error as Error
      return false
    }
  }

  /** A large or binary reply becomes a download. */
  async #renderReply(reply: Blob) {
    const text = await reply.slice(0, shownBytesMax).text()
    const looksBinary = text.includes("\uFFFD") || text.includes("\0")
    if (reply.size <= shownBytesMax && !looksBinary) return text && preformatted(indented(text))
    URL.revokeObjectURL(this.#downloadUrl)
    this.#downloadUrl = URL.createObjectURL(reply)
    return h(
      "a",
      { href: this.#downloadUrl, download: this.#service },
      `Save the reply (${bytes(reply.size)})`
    )
  }
}

const plainFields = () => [
  h(
    "label",
    {},
    "Payload as JSON",
    h("textarea", { name: "payload", rows: 4, placeholder: '{"name": "value"}' })
  ),
  h("label", {}, "or from a file", h("input", { name: "file", type: "file" }))
]

/** Undefined if a field is wrong. */
const bodyOf = (data: FormData, fields: ShapeForm | undefined) => {
  if (fields !== undefined) {
    const read = fields.read()
    return read && JSON.stringify(read.value)
  }
  const file = data.get("file") as File
  return file.name === "" ? data.get("payload")! : file
}

const userField = (as: string | undefined) =>
  h(
    "label",
    // A new key replaces the field, and with it what was typed.
    { class: "wide", key: `as ${as}` },
    "Call as",
    h("input", { name: "as", value: as, placeholder: "an account's email address or id" }),
    h("small", {}, 'Without accounts, write the user as JSON: {"id": "ada"}. The call is logged.')
  )

const userParameter = (text: string): Record<string, string> => {
  if (text === "") return {}
  return text.startsWith("{") ? { user: text } : { as: text }
}

const indented = (text: string) => {
  try {
    return JSON.stringify(JSON.parse(text), undefined, 2)
  } catch {
    return text
  }
}

/** The fields of a typed error, and the way to the stack of a defect. */
const problemDetails = (error: Error | undefined): ReadonlyArray<View> => {
  if (!(error instanceof Refused)) return []
  const { error: typed, reference } = error.problem
  return [
    typeof typed === "object" && preformatted(JSON.stringify(typed, undefined, 2)),
    typeof reference === "string" &&
      h("p", {}, link("Show the cause and stack trace", href(["failures"], { reference })))
  ]
}
