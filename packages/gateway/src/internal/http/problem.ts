/** Turns failures into a status and problem details (RFC 9457). */
import { STATUS_CODES } from "node:http"

export const problemType = "application/problem+json"

export type Headers = Readonly<Record<string, string>>

interface Extras {
  /** Default: the status text without spaces, such as `NotFound`. */
  readonly code?: string | undefined
  /** The typed error of a service, as JSON. */
  readonly error?: unknown
  readonly headers?: Headers
}

/** A message may quote the whole request. */
const detailMaxLength = 2000

export class Problem {
  readonly status: number
  readonly detail: string
  readonly json: string
  readonly headers: Headers

  constructor(status: number, detail: string, { code, error, headers }: Extras = {}) {
    const title = STATUS_CODES[status] ?? "Error"
    this.status = status
    this.detail = detail.slice(0, detailMaxLength)
    code ??= title.replaceAll(" ", "")
    this.json = JSON.stringify({ title, status, code, detail: this.detail, error })
    this.headers = { ...(status === 503 && { "retry-after": "1" }), ...headers }
  }
}

export const badRequest = (detail: string) => new Problem(400, detail)

/** An error of a call or of the database. */
export interface CloudError {
  readonly _tag: string
  readonly message: string
  readonly retryAfterMs?: number
}

export type Failure = Problem | CloudError

const tagsByStatus = {
  400: [
    "CursorInvalid",
    "FilterError",
    "InvalidCommand",
    "InvalidDocument",
    "InvalidPayload",
    "InvalidQuery",
    "ResumeInvalid",
    "SortTooLarge"
  ],
  403: ["NotAuthorized"],
  404: ["CollectionNotFound", "DocumentNotFound"],
  410: ["CollectionDropped", "CursorExpired", "ResumeExpired", "SlowConsumer"],
  412: ["RevisionMismatch"],
  413: ["BodyTooLarge", "DocumentTooLarge", "TooLarge"],
  422: ["IdempotencyKeyReused"],
  500: ["ApplyFailed", "DocumentDecodeError", "ServiceFailed"],
  502: ["ServiceNotFound", "StreamBroken", "VersionMismatch"],
  503: [
    "CloudUnreachable",
    "Draining",
    "NotReady",
    "Overloaded",
    "SessionExpired",
    "TooManyUnacknowledged",
    "Unavailable"
  ],
  504: ["Ambiguous", "DeadlineExceeded", "Stale", "UnknownOutcome"],
  507: ["CollectionFull", "DatabaseFull"]
}

const statusByTag = new Map(
  Object.entries(tagsByStatus).flatMap(([status, tags]) =>
    tags.map((tag) => [tag, Number(status)] as const)
  )
)

/** Replaces the messages that do not fit HTTP, or name the gateway's own keys or unexposed services. */
const details: Readonly<Record<string, string>> = {
  Ambiguous:
    "the write may have taken effect; retry with the same Idempotency-Key, or read before you write again",
  IdempotencyKeyReused:
    "an earlier write with this Idempotency-Key had other values; use a new key for each write, and send the fields whose default varies",
  ResumeInvalid:
    "Last-Event-ID or from is not the id of an event of this collection in this cloud; begin with from=start or from=now",
  ServiceNotFound: "the gateway exposes this service, but no node offers it"
}

/** Every other error is the database's refusal of a write that conflicts with its state: status 409. */
export const toProblem = (failure: Failure): Problem => {
  if (failure instanceof Problem) return failure
  const { _tag: code, message, retryAfterMs } = failure
  const headers = retryAfterMs ? { "retry-after": String(Math.ceil(retryAfterMs / 1000)) } : {}
  return new Problem(statusByTag.get(code) ?? 409, details[code] ?? message, { code, headers })
}
