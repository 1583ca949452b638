import type { Sim } from "distri/simulation"
import { Schema } from "effect"

export const options: Sim.CheckOptions = {
  exposures: {
    Cancel: { changes: ["bookings.status"] },
    Storefront: { shows: ["offers", "staff.name"] }
  }
}

export const Zone = Schema.String.annotate({ examples: ["Europe/Berlin"] })
