/** When the page and the verdict warn of the space that workflows and queues use. */
import type { WorkSummary } from "@distri/features/admin/services/Work"

export const isNearlyFull = ({ bytes, bytesMax }: WorkSummary["space"]) => bytes > 0.8 * bytesMax
