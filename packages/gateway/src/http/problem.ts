/** Turns failures into a status and problem details (RFC 9457). */
import { kindOfDenial } from "@distri/rpc/request/denial"
import { codeOf } from "@distri/rpc/request/refusedValues"
import { STATUS_CODES } from "node:http"
import type { Issue, ProblemDetails } from "../GatewayOptions.ts"

export const problemMediaType = "application/problem+json"

export type Headers = Readonly<Record<string, string>>

interface ProblemOptions {
  /** Default: the status text without spaces, such as `NotFound`. */
  readonly code?: string | undefined
  /** The typed error of a service, as JSON. */
  readonly error?: unknown
  readonly issues?: ReadonlyArray<Issue> | undefined
  readonly headers?: Headers
}

export interface ErrorResponse {
  readonly status: number
  /** The media type of `json`, which is the body. */
  readonly type: string
  readonly json: string
  readonly headers: Headers
}

/** `detail` is truncated, because an error message may quote the whole request. */
const detailMaxLength = 2000

export class Problem implements ErrorResponse {
  readonly status: number
  readonly detail: string
  readonly details: ProblemDetails
  readonly type = problemMediaType
  readonly json: string
  readonly headers: Headers

  constructor(
    status: number,
    detail: string,
    { code, error, headers, issues }: ProblemOptions = {}
  ) {
    const title = STATUS_CODES[status] ?? "Error"
    this.status = status
    this.detail = detail.slice(0, detailMaxLength)
    code ??= title.replaceAll(" ", "")
    this.details = { title, status, code, detail: this.detail, error, issues }
    this.json = JSON.stringify(this.details)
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
  404: ["CollectionNotFound", "DocumentNotFound", "FileNotFound"],
  410: ["CollectionDropped", "CursorExpired", "ResumeExpired", "SlowConsumer"],
  412: ["RevisionMismatch"],
  413: ["BodyTooLarge", "DocumentTooLarge", "TooLarge"],
  422: ["IdempotencyKeyReused"],
  429: ["TooManyCalls"],
  500: ["ApplyFailed", "DocumentDecodeError", "ServiceFailed"],
  502: ["ServiceNotFound", "StreamBroken", "VersionMismatch"],
  503: [
    "CloudUnreachable",
    "Draining",
    "NotReady",
    "Overloaded",
    "SessionExpired",
    "StorageUnavailable",
    "TooManyUnacknowledged",
    "Unavailable"
  ],
  504: ["Ambiguous", "DeadlineExceeded", "Stale", "UnknownOutcome"],
  507: ["ClusterStorageFull", "CollectionFull", "DatabaseFull"]
}

const statusByTag = new Map(
  Object.entries(tagsByStatus).flatMap(([status, tags]) =>
    tags.map((tag) => [tag, Number(status)] as const)
  )
)

/** Overrides the messages that make no sense over HTTP, or would reveal the gateway's internals. */
const detailByTag: Readonly<Record<string, string>> = {
  Ambiguous:
    "the write may have taken effect; retry with the same Idempotency-Key, or read before you write again",
  IdempotencyKeyReused:
    "an earlier write with this Idempotency-Key has ended, and had other values or defaults; use a new key only for another write, and send the fields whose default varies",
  ResumeInvalid:
    "Last-Event-ID or from is not the id of an event of this collection in this cloud; begin with from=start or from=now",
  ServiceNotFound: "the gateway exposes this service, but no node offers it"
}

export const invalidToken = { "www-authenticate": `Bearer error="invalid_token"` }

/** An error that `tagsByStatus` does not list is a write that conflicts with the database's state: 409. */
export const toProblem = (failure: Failure): Problem => {
  if (failure instanceof Problem) return failure
  const { message, retryAfterMs } = failure
  const code = codeOf(failure) ?? failure._tag
  if (code === "NotAuthorized" && kindOfDenial(message) === "SessionEnded")
    return new Problem(401, message, { code, headers: invalidToken })
  const headers = retryAfterMs ? { "retry-after": String(Math.ceil(retryAfterMs / 1000)) } : {}
  return new Problem(statusByTag.get(code) ?? 409, detailByTag[code] ?? message, { code, headers })
}
