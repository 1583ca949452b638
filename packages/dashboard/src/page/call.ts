/** The form that calls a service, and its reply. */
import { h, redraw, type View } from "./dom.ts"
import { bytes, millis, number } from "./format.ts"
import { Refused, request, sleep } from "./http.ts"
import { href } from "./router.ts"
import { button, errorMessage, form, link, preformatted } from "./widgets.ts"

const repeatDelayMs = 100
const shownBytesMax = 100_000

export class CallForm {
  readonly #service: string
  readonly #closeSignal: AbortSignal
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

  /** `as` fills the field of the user. */
  view(needsUser: boolean, as: string | undefined) {
    return [
      form(
        (data) => this.#submit(data),
        needsUser && userField(as),
        h(
          "label",
          { class: "wide" },
          "Payload as JSON",
          h("textarea", { name: "payload", rows: 4, placeholder: '{"name": "value"}' })
        ),
        h("label", { class: "wide" }, "or from a file", h("input", { name: "file", type: "file" })),
        h("button", { class: "primary", "aria-disabled": this.#isBusy }, "Call"),
        h("button", { name: "repeat", "aria-disabled": this.#isBusy }, "Call repeatedly"),
        this.#isRepeating && button("Stop", () => (this.#isRepeating = false))
      ),
      // Screen readers announce each change of a `status`, which is too often while calls repeat.
      h("p", { role: this.#isRepeating ? undefined : "status" }, this.#progress),
      this.#replyView,
      errorMessage(this.#lastError?.message),
      ...problemDetails(this.#lastError)
    ]
  }

  async #submit(data: FormData) {
    if (this.#isBusy) return
    const file = data.get("file") as File
    const hasChosenFile = file.name !== ""
    const body = hasChosenFile ? file : data.get("payload")!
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
      h("p", {}, link("Show the cause and its stack", href(["failures"], { reference })))
  ]
}
