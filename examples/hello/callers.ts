/** Services that restrict their callers. */
import { Service } from "distri"
import { Schema } from "effect"

export class Restock extends Service.make("Restock", {
  payload: Schema.String,
  callers: "nodes"
}) {}

export class Bill extends Service.make("Bill", {
  payload: Schema.String,
  callers: (caller) =>
    caller._tag === "Client" && caller.name === "shop" ? true : "it is for the shop"
}) {}
