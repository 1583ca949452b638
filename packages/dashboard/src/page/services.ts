/** The table of services, and the form that calls one. */
import type { ServiceRow, Status } from "../internal/api.ts"
import { h, redraw, type View } from "./dom.ts"
import { bytes, millis, number } from "./format.ts"
import { request, sleep } from "./http.ts"
import type { OpenPage } from "./router.ts"
import {
  accordion,
  button,
  cell,
  errorMessage,
  form,
  muted,
  type Panel,
  preformatted,
  scaleOf,
  section,
  sparkline,
  table
} from "./widgets.ts"

const callableRow = accordion((name, closeSignal) => new CallPanel(name, closeSignal))
const readOnlyRow = accordion(() => ({
  view: () => [
    muted(
      "This dashboard is read-only. To call services, start it with the option allowCalls, or with --allow-calls."
    )
  ]
}))

/** A page never chooses its user (FN11). */
const userRow = accordion((name) => ({
  view: () => [muted(`This service needs a user. Call it with: distri call ${name} --user JSON`)]
}))

/** The sparklines' scale reaches at least this many calls per second. */
const scaleTopMin = 10

export const openServices: OpenPage = () => ({ view: (status) => [servicesSection(status)] })

const servicesSection = ({ allowsCalls, hasLifetimeLatencies, services }: Status) => {
  const scale = scaleOf(
    services.map(({ calls }) => calls),
    scaleTopMin
  )
  const rows = services.flatMap((service) => {
    const { calls: callRates, isBuiltIn, name, p50Ms, p99Ms, versions: versionCount } = service
    const cells = [
      cell(number(callRates.at(-1))),
      sparkline("Calls/s", callRates, scale, service.errors),
      errorsCell(service),
      cell(millis(p50Ms)),
      cell(millis(p99Ms))
    ]
    if (isBuiltIn) return h("tr", { key: name, class: "built-in" }, cell(name), ...cells)
    const { kind, needsUser } = service
    const traits = [kind !== "service" && kind, needsUser && "needs a user"].filter(Boolean)
    const note =
      versionCount > 1
        ? h("small", { class: "over" }, `${versionCount} versions`)
        : traits.length > 0 && h("small", {}, traits.join(", "))
    return (needsUser ? userRow : allowsCalls ? callableRow : readOnlyRow)(name, note, cells)
  })
  return section(
    "services",
    "Services",
    `latency of the slowest node, ${hasLifetimeLatencies ? "since it started" : "last minute"}`,
    rows.length === 0
      ? muted("No node offers a service.")
      : table(["Service", "Calls/s", "", "Errors/s", "p50", "p99"], rows)
  )
}

const errorsCell = ({ errors, errorTotals, isFailing }: ServiceRow) => {
  const totals = errorTotals.map(([type, count]) => `${number(count)} ${type}`).join(", ")
  return h(
    "td",
    {
      class: isFailing ? "over" : undefined,
      title: totals ? `Since the nodes started: ${totals}` : undefined
    },
    number(errors.at(-1))
  )
}

const repeatDelayMs = 100
const shownBytesMax = 100_000

class CallPanel implements Panel {
  readonly #service: string
  readonly #closeSignal: AbortSignal
  #isBusy = false
  #isRepeating = false
  #progress = ""
  #replyView: View
  #lastError: string | undefined
  #downloadUrl = ""

  constructor(service: string, closeSignal: AbortSignal) {
    this.#service = service
    this.#closeSignal = closeSignal
    closeSignal.addEventListener("abort", () => URL.revokeObjectURL(this.#downloadUrl))
  }

  view() {
    return [
      form(
        (data) => this.#submit(data),
        h(
          "label",
          { class: "wide" },
          "Payload as JSON",
          h("textarea", { name: "payload", rows: 2, placeholder: '{"name": "value"}' })
        ),
        h("label", { class: "wide" }, "or from a file", h("input", { name: "file", type: "file" })),
        h("button", { "aria-disabled": this.#isBusy }, "Call"),
        h("button", { name: "repeat", "aria-disabled": this.#isBusy }, "Call repeatedly"),
        this.#isRepeating && button("Stop", () => (this.#isRepeating = false))
      ),
      // Screen readers announce each change of a `status`, which is too often while calls repeat.
      h("p", { role: this.#isRepeating ? undefined : "status" }, this.#progress),
      this.#replyView,
      errorMessage(this.#lastError)
    ]
  }

  async #submit(data: FormData) {
    if (this.#isBusy) return
    const file = data.get("file") as File
    const hasChosenFile = file.name !== ""
    const body = hasChosenFile ? file : data.get("payload")!
    this.#isBusy = true
    this.#isRepeating = data.has("repeat")
    this.#replyView = this.#lastError = undefined
    this.#progress = "Calling…"
    let [succeeded, failed] = [0, 0]
    do {
      const startedMs = performance.now()
      if (await this.#call(body)) succeeded++
      else failed++
      const lastCallMs = performance.now() - startedMs
      this.#progress = `${number(succeeded)} succeeded, ${number(failed)} failed, ${millis(lastCallMs)}`
      redraw()
      if (this.#isRepeating) await sleep(repeatDelayMs)
    } while (this.#isRepeating && !this.#closeSignal.aborted)
    this.#isBusy = false
  }

  /** Returns whether the call succeeded. */
  async #call(body: BodyInit) {
    try {
      const response = await request("call", { service: this.#service }, { method: "POST", body })
      this.#replyView = await this.#renderReply(await response.blob())
      return true
    } catch (error) {
      this.#lastError = (error as Error).message
      return false
    }
  }

  /** A large or binary reply becomes a download. */
  async #renderReply(reply: Blob) {
    const text = await reply.slice(0, shownBytesMax).text()
    const looksBinary = text.includes("\uFFFD") || text.includes("\0")
    if (reply.size <= shownBytesMax && !looksBinary) return text && preformatted(text)
    URL.revokeObjectURL(this.#downloadUrl)
    this.#downloadUrl = URL.createObjectURL(reply)
    return h(
      "a",
      { href: this.#downloadUrl, download: this.#service },
      `Save the reply (${bytes(reply.size)})`
    )
  }
}
