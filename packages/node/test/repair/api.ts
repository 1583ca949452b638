/** The service with which `main.ts` has a node damage itself. */
import { Service } from "@distri/core"
import { Schema } from "effect"

export class Damage extends Service.make("Damage", {
  payload: Schema.Literals(["document", "index", "write"])
}) {}
