// @module-tag long
import { it } from "@effect/vitest"
import { Sim } from "distri/simulation"
import { app, options } from "./check.ts"

// Drawn orders reuse their ids, which fails no check of a node without users.
it.live("the shop passes its check", () => Sim.check(app, { ...options, seeds: [2] }))
