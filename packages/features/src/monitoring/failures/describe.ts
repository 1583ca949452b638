/** Turns a defect, a refusal or a log line into the masked texts that a node keeps of it. */
import * as Cause from "effect/Cause"
import type { Defect, Refusal, Subject } from "@distri/rpc/request/FailureSink"
import { keyReused } from "@distri/rpc/request/InvalidPayload"
import type { Occurrence } from "./FailureLog.ts"
import { mask, maskIssue, maskSecrets, valuesIn } from "./mask.ts"

export type Described = Omit<Occurrence, "atMs">

const errorsMax = 5
/** So that a long message leaves room for the frames. */
const headingMaxLength = 600

/** `line` says what has happened, and may be empty if `cause` says it. */
export const describe = (
  kind: string,
  line: string,
  cause: Cause.Cause<unknown>,
  { headers, party, payload, payloadJson, service, user: userText }: Subject
): Described => {
  const { id: _, ...ofUser } = Object(parse(userText))
  const user = userOf(userText, party)
  const values = valuesIn([payload, parse(payloadJson), headers, ofUser])
  const errors = Cause.prettyErrors(cause).flatMap(withCauses).slice(0, errorsMax)
  const headings = errors.map(({ message, name }) =>
    mask(`${name}: ${message}`, values).slice(0, headingMaxLength)
  )
  const stack = errors.map((error, at) => [headings[at], ...framesOf(error)].join("\n"))
  // The line of a consumer quotes its error already.
  const isQuoted = errors.length > 0 && line.includes(errors[0]!.message.slice(0, 100))
  const message = [mask(line, values), !isQuoted && headings[0]].filter(Boolean).join(": ")
  return { kind, service, user, message, stack: stack.join("\nCaused by ") || undefined }
}

export const describeDefect = (line: string, defect: Defect): Described => {
  const { cause, reference } = defect
  const isSaidByCause = reference !== undefined && cause.reasons.length > 0
  const kind = Cause.hasDies(cause) || reference !== undefined ? "defect" : "error"
  return { ...describe(kind, isSaidByCause ? "" : line, cause, defect), reference }
}

/** Undefined for a refusal that is a part of normal work, such as that of a node which stops. */
export const describeRefusal = (error: Refusal, subject: Subject): Described | undefined => {
  const { _tag } = error
  const { issue = error.message, reason = error.message } = Object(error)
  // These hold no data, and come in floods when the node has no time to spare. The time to wait would keep them apart.
  const plain = (text: string) => {
    const { party, service, user } = subject
    return { kind: "refusal", service, user: userOf(user, party), message: `${_tag}: ${text}` }
  }
  const masked = (text: string) => plain(describe("refusal", text, Cause.empty, subject).message)
  switch (_tag) {
    case "NotAuthorized":
      return masked(reason)
    case "InvalidPayload":
      if (issue === keyReused) return plain(issue)
      return masked(maskIssue(issue) || "the payload does not fit its schema")
    case "TooManyCalls":
      return plain("the call is beyond the limit of its service")
    case "Overloaded":
      return plain(`the node has no capacity (${reason})`)
    case "DeadlineExceeded":
    case "BodyTooLarge":
      return plain(error.message)
    default:
      return undefined
  }
}

const userOf = (json: string | undefined, party = "") => {
  const { id } = Object(parse(json))
  return typeof id === "string" ? id : partyPattern.exec(party)?.[1]
}

const partyPattern = /^(?:background work for )?user (.*?)(?: of the key \S+)?$/s

const parse = (json: string | undefined): unknown => {
  try {
    return json && JSON.parse(json)
  } catch {
    return undefined
  }
}

const withCauses = (error: Error): Array<Error> =>
  error.cause instanceof Error ? [error, ...withCauses(error.cause)] : [error]

/** A stack begins with the message, of which a line may look like a frame. */
const framesOf = ({ message, stack = "" }: Error) => {
  const ofMessage = new Set(message.split("\n"))
  return stack
    .split("\n")
    .slice(1)
    .filter((line) => /^ {4}at /.test(line) && !ofMessage.has(line))
    .map((line) =>
      line.replace(/^(.*?)((?::\d+:\d+)?\)?)$/, (_, place, end) => maskSecrets(place) + end)
    )
}
