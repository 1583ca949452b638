/** Lists the checks that a write passes before `propose.ts` appends it to the log. */
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import type { Pacer } from "../caller/pacer.ts"
import type { FunctionHost } from "./FunctionHost.ts"
import * as CascadeGate from "./references/cascadeGate.ts"
import * as CollectionLimits from "./writes/collectionLimits.ts"
import * as FileGate from "./files/fileGate.ts"
import * as GroupedCommits from "./writes/groupedCommits.ts"
import * as LanguageGate from "./writes/languageGate.ts"
import type { Limits } from "./replica/limits.ts"
import * as Propose from "./writes/propose.ts"
import type { Replica } from "./replica/replica.ts"
import * as ScanLimit from "./writes/scanLimit.ts"
import * as Throttle from "./bounds/throttle.ts"
import * as TriggerGate from "./triggers/triggerGate.ts"

export const make = Effect.fnUntraced(function* (
  replica: Replica,
  limits: Limits,
  pacer: Pacer,
  maxScanned: number | undefined
) {
  const random = yield* SecureRandom.SecureRandom
  const append = yield* Propose.make(replica, limits, pacer)
  const language = yield* LanguageGate.make(Propose.single(append, replica, pacer), replica)
  const cascadeGate = yield* CascadeGate.makeLate
  const throttle = Throttle.make(yield* Clock.Clock)
  const single = Propose.single((batch) => propose(batch), replica, pacer)

  // In the order in which they run.
  const checks: ReadonlyArray<Propose.Check> = [
    yield* TriggerGate.make(replica),
    throttle.check,
    FileGate.make((holds) => commit(holds), random.ulid),
    language.check,
    yield* ScanLimit.make(replica, pacer, maxScanned),
    yield* CollectionLimits.make(replica, pacer, single),
    cascadeGate
  ]

  const propose: Propose.Propose = checks.reduceRight<Propose.Propose>(
    (next, check) => (batch) => (check.appliesTo(batch) ? check.run(batch, next) : next(batch)),
    append
  )
  const grouped = yield* GroupedCommits.make(replica, propose, pacer)
  const commit: FunctionHost["commit"] = (given) => {
    const delay = throttle.waitOf(given.operation, given.timeoutMs)
    return delay ? Effect.andThen(delay, () => grouped(given)) : grouped(given)
  }
  return { propose, commit, cascadeGate, throttle, enableLanguageFloor: language.enableFloor }
})
