/** The collections that the clients of a simulated cloud use. */
import { Client } from "@distri/core/Client"
import * as Collection from "@distri/database/collection/Collection"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { isExpected } from "./outcomes.ts"

/** Creates an untyped collection if it does not exist, retrying until the cloud is available. */
export const create = (collection: string) =>
  Client.use(({ documents }) =>
    Effect.retry(documents.execute({ _tag: "CreateCollection", collection }), { while: isExpected })
  ).pipe(Effect.ignore)

export class Registers extends Collection.make("registers", {
  document: Schema.Struct({ _id: Schema.String, value: Schema.Int })
}) {}

export class Counters extends Collection.make("counters", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int })
}) {}

export class Tokens extends Collection.make("tokens", {
  document: Schema.Struct({ _id: Schema.String })
}) {}
