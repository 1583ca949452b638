/** Asks the gate for each read and write of one run, and applies the rules of collections to it (AC3 to AC5). */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Semaphore from "effect/Semaphore"
import type { Stored } from "@distri/store/state/State"
import type { Fields } from "@distri/store/value/Value"
import { lacksUser } from "@distri/database/caller/Gate"
import type { Any } from "@distri/database/collection/schema/Definition"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { Acting, type Named, type Place, type Resolved } from "@distri/rpc/request/Actor"
import type { DbRead } from "../DbRead.ts"
import type { DbOperation } from "../DbWrite.ts"
import type { Meter } from "../meter.ts"
import { asTestedBy } from "../stored/upgraded.ts"
import { kindOf, restrictionFor } from "./actors.ts"
import { Permit } from "./permit.ts"
import { byGate, type Kind } from "./policies.ts"
import type { Restriction } from "./restriction.ts"

type User = Named | Resolved

const knownMax = 256

interface Known {
  readonly actor: User
  readonly collection: string
  readonly kind: Kind
  readonly restriction: Restriction
}

export interface ReadAccess {
  /** Undefined if the calling fiber may read all documents of the collection. */
  readable(definition: Any): Effect.Effect<Restriction> | undefined
}

type MakeReader = (access: ReadAccess) => DbRead["Service"]

export class Rules implements ReadAccess {
  readonly #host: FunctionHost
  readonly #meter: Meter
  readonly #makeReader: MakeReader
  readonly #place: Place
  #known: Array<Known> = []
  /** The collections that the rules have read. */
  #sources: Set<string> | undefined
  #lock: Semaphore.Semaphore | undefined

  /** `makeReader` serves the reads of the rules themselves. */
  constructor(host: FunctionHost, meter: Meter, makeReader: MakeReader) {
    this.#host = host
    this.#meter = meter
    this.#makeReader = makeReader
    this.#place = { name: meter.name, isBackground: false }
  }

  readable(definition: Any): Effect.Effect<Restriction> | undefined {
    return this.#host.gate.isOpenToAll(definition)
      ? undefined
      : this.#restrictionOf(definition, "read")
  }

  /** Undefined if the calling fiber may write all documents of the collection. */
  permitFor(definition: Any): Effect.Effect<Permit> | undefined {
    const visible = this.readable(definition)
    if (visible === undefined) return undefined
    const actor = Fiber.getCurrent()!.getRef(Acting)
    const mayBeRefused = actor?._tag === "Named" && actor.mayBeRefused === true
    const writable = this.#restrictionOf(definition, "write")!
    return Effect.flatMapEager(visible, (read) =>
      Effect.mapEager(
        writable,
        (write) => new Permit(definition.collection, read, write, mayBeRefused)
      )
    )
  }

  /** Follows each write, so that rules see it: for example, the membership in a newly created organisation. */
  invalidate({ collection }: Any, operation: DbOperation): void {
    if (this.#sources?.has(collection) || this.#cascadesToSource(collection, operation))
      this.#known = []
  }

  #cascadesToSource(collection: string, { _tag }: DbOperation): boolean {
    const [{ references }, sources] = [this.#host, this.#sources]
    if (sources === undefined || !_tag.startsWith("Delete")) return false
    return [...references.below([collection])].some((name) =>
      references.to(name).some(({ from }) => sources.has(from.collection))
    )
  }

  /** What a writer may see of a collection that its document references. Undefined if no rule applies. */
  visibleIn(definition: Any): Effect.Effect<Restriction | undefined> {
    const actor = Fiber.getCurrent()!.getRef(Acting)
    const isRuled = this.#host.gate.options.ruled.has(definition.collection) && actor !== undefined
    return (isRuled ? this.#restrictionOf(definition, "read") : undefined) ?? Effect.undefined
  }

  /** Undefined if the calling fiber may use all documents. */
  #restrictionOf(definition: Any, kind: Kind): Effect.Effect<Restriction> | undefined {
    const fiber = Fiber.getCurrent()!
    const actor = fiber.getRef(Acting)
    const decision = this.#host.gate.decide(definition, "db", actor, this.#place)
    if (decision === "all") return undefined
    if (decision !== "ruled") return Effect.die(decision)
    const compute = () => this.#compute(actor as User, definition.collection, kind)
    return fiber === this.#meter.fiber
      ? compute()
      : (this.#lock ??= Semaphore.makeUnsafe(1)).withPermit(Effect.suspend(compute))
  }

  #compute(actor: User, collection: string, kind: Kind): Effect.Effect<Restriction> {
    // A loop over many users must not search what all the others have got.
    if (this.#known.length >= knownMax) this.#known = []
    const known = this.#known
    for (const each of known)
      if (each.actor === actor && each.collection === collection && each.kind === kind)
        return Effect.succeed(each.restriction)
    const policies = byGate.get(this.#host.gate)!
    const computing = restrictionFor(actor, policies, collection, kind, this.#readerOfRules())
    if (computing === undefined)
      return Effect.die(lacksUser(this.#place, collection, "db", kindOf(actor)))
    return Effect.map(computing, (restriction) => {
      known.push({ actor, collection, kind, restriction })
      return restriction
    })
  }

  /** A rule may read all documents. */
  #readerOfRules(): DbRead["Service"] {
    const readable = ({ collection }: Any) => void (this.#sources ??= new Set()).add(collection)
    return this.#makeReader({ readable })
  }
}

/** Treats a hidden document as missing. */
export const getVisible = (
  access: ReadAccess | undefined,
  definition: Any,
  get: () => Effect.Effect<Stored | undefined>
): Effect.Effect<Stored | undefined> => {
  const readable = access?.readable(definition)
  if (readable === undefined) return get()
  return Effect.flatMapEager(readable, (visible) =>
    Effect.flatMapEager(get(), (stored) =>
      Effect.mapEager(asTestedBy(visible, definition, stored ? [stored] : []), ([shown]) =>
        shown && visible.has(shown) ? shown : undefined
      )
    )
  )
}

/** Adds the read rule to the filter of `query`. */
export const searchVisible = <Query extends { readonly filter?: Fields | undefined }, A>(
  access: ReadAccess | undefined,
  definition: Any,
  query: Query,
  search: (narrowed: Query) => Effect.Effect<A>
): Effect.Effect<A> => {
  const readable = access?.readable(definition)
  if (readable === undefined) return search(query)
  return Effect.flatMapEager(readable, (visible) => search(visible.narrow(query)))
}
