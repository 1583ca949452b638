/** Two services that the help desk lacks. */
import { Query } from "@distri/core"
import * as Schema from "effect/Schema"
import { importHelpdesk } from "./helpdesk.ts"

const { Me } = await importHelpdesk("api")

/** A careless report: it reads all tickets of an organisation, and the comments of each. */
export class Report extends Query.make("Report", {
  user: Me,
  payload: Schema.Struct({ orgId: Schema.String, nonce: Schema.Int }),
  success: Schema.Int
}) {}

/** The subjects of the tickets beyond a number, for the check after a scene. */
export class Subjects extends Query.make("Subjects", {
  user: Me,
  payload: Schema.Struct({ orgId: Schema.String, after: Schema.Int }),
  success: Schema.Array(Schema.String)
}) {}
