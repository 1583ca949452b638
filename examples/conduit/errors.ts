/** RealWorld's format of errors: `body` has them as sentences, and the other members by field. */
import type { ErrorFormat } from "distri/gateway"
import { Schema } from "effect"
import { Complaint } from "./api.ts"

export const errors: ErrorFormat = {
  invalidStatus: 422,
  schema: Schema.Struct({ errors: Schema.Record(Schema.String, Schema.Array(Schema.String)) }),
  format: ({ detail, error, issues = [] }) => {
    // A handler fails with one complaint. A request that does not fit its schema has an issue for each field.
    const ofIssues = issues.map(({ message, path }) => ({
      field: `${path.at(-1) ?? "request"}`,
      text: message.replace(/^Expected/, "must be")
    }))
    const complaints = Schema.is(Complaint)(error) ? [error] : ofIssues
    const byField = Object.fromEntries(complaints.map(({ field, text }) => [field, [text]]))
    const sentences = complaints.map(({ field, text }) => `${field} ${text}`)
    return { errors: { ...byField, body: sentences.length > 0 ? sentences : [detail] } }
  }
}
