/**
 * Finds the calls that would give a tenant the documents that jobs have so far written only for another (SIM80). Such a
 * document may need a rare combination of values, as an incident needs a failing URL and few retries.
 */
import type { Memory } from "./Memory.ts"
import type { Call } from "./script/Script.ts"
import { above, type Tenant } from "./tenants.ts"

/** `waits`: the ids of the steps in which only jobs have run. */
export const callsToImitate = (
  memory: Memory,
  tenant: Tenant,
  waits: ReadonlySet<number>
): ReadonlyArray<Call> => {
  const owned = new Set(memory.documents.filter(tenant.owns).map(({ collection }) => collection))
  const missing = memory.documents.filter(
    ({ collection, steps }) => waits.has(steps![0]!) && !owned.has(collection)
  )
  const examples = new Map(missing.map((document) => [document.collection, document]))
  const origins = [...examples.values()].flatMap((document) =>
    above(memory, [document])
      .flatMap(({ steps }) => memory.callWithId(steps![0]) ?? [])
      .toSorted((a, b) => b.id! - a.id!)
      .slice(0, 1)
  )
  return [...new Set(origins)]
}
