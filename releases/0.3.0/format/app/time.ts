/** A record must open for many years, so nothing in it may expire. */
import { Duration } from "effect"

export const centuries = Duration.days(200 * 365)
