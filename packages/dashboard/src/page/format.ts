/** Formats quantities and lists, for the page and for the sentences that the server writes. */

type Quantity = number | null | undefined

const integerFormat = new Intl.NumberFormat("en", { maximumFractionDigits: 0 })

const orDash = (format: (value: number) => string) => (value: Quantity) =>
  typeof value === "number" ? format(value) : "–"

/** A whole number. A positive value that rounds to less than 1.0 keeps one decimal. */
export const number = orDash((value) =>
  value > 0 && value < 0.95 ? value.toFixed(1) : integerFormat.format(value)
)
export const millis = orDash((ms) => `${ms < 10 ? ms.toFixed(1) : number(ms)} ms`)
export const percent = orDash((ratio) => `${Math.round(100 * ratio)} %`)

export const bytes = (count: number) => {
  if (count < 1e3) return `${count} B`
  return count < 1e6 ? `${number(count / 1e3)} kB` : `${(count / 1e6).toFixed(1)} MB`
}

const minuteMs = 60_000
const hourMs = 60 * minuteMs
const dayMs = 24 * hourMs

export const duration = (ms: number) => {
  if (ms < 4 * minuteMs) return `${Math.round(ms / 1000)} s`
  if (ms < 2 * hourMs) return `${number(ms / minuteMs)} min`
  return ms < 3 * dayMs ? `${number(ms / hourMs)} h` : `${number(ms / dayMs)} days`
}

/** Like `duration`, but precise below 10 s. The clocks of two nodes may make `ms` negative. */
export const elapsed = (ms: number) => {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`
  return ms < 10_000 ? `${(ms / 1000).toFixed(1)} s` : duration(ms)
}

/** The local time of day, as HH:MM:SS. */
export const time = (atMs: number) => new Date(atMs).toTimeString().slice(0, 8)

/** The local time of an ISO text, after its date unless that is today. */
export const dateTime = (iso: string | undefined) => {
  if (iso === undefined) return "–"
  const date = new Date(iso)
  // Swedish writes a date as YYYY-MM-DD.
  const day = date.toLocaleDateString("sv")
  return `${day === new Date().toLocaleDateString("sv") ? "" : `${day} `}${time(date.getTime())}`
}

/** "1 run", or "2 runs". */
export const counted = (count: number, noun: string) =>
  `${number(count)} ${noun}${count === 1 ? "" : "s"}`

/** "a and b", or "a, b, and 5 more". */
export const list = (names: ReadonlyArray<string>, type: Intl.ListFormatType = "conjunction") =>
  new Intl.ListFormat("en", { type }).format(
    names.length > 3 ? [...names.slice(0, 2), `${names.length - 2} more`] : names
  )

export const waitReason = (of: { waitsFor?: string; waitsForRoom?: boolean }) =>
  of.waitsForRoom ? "DB space" : of.waitsFor
