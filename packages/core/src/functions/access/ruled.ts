/** Asks the gate for each read and write of one run, and applies the rules of collections to it (AC3 to AC5). */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Semaphore from "effect/Semaphore"
import type { Stored } from "@distri/store/state/State"
import { lacksUser } from "../../database/caller/Gate.ts"
import type { Any } from "../../database/collection/Collection.ts"
import { currentForm } from "../../database/collection/internal/upgrades/currentForm.ts"
import { fieldsIn } from "../../database/collection/internal/upgrades/differences.ts"
import { suppliedBy } from "../../database/collection/internal/upgrades/supplied.ts"
import { Acting, type Named, type Place, type Resolved } from "../../rpc/Actor.ts"
import type { DbRead } from "../DbRead.ts"
import type { DbOperation, DbWrite } from "../DbWrite.ts"
import type { Owner } from "../path/ownRun.ts"
import { kindOf, restrictionFor } from "./actors.ts"
import { Permit, type VisibleIn } from "./permit.ts"
import { byGate, type Kind } from "./policies.ts"
import type { Restriction } from "./restriction.ts"

type Reader = DbRead["Service"]

export type Write = (
  collection: Any,
  operation: DbOperation,
  permit?: Permit,
  visibleIn?: VisibleIn
) => ReturnType<DbWrite["Service"]>

type User = Named | Resolved

const knownMax = 256

interface Known {
  readonly actor: User
  readonly collection: string
  readonly kind: Kind
  readonly restriction: Restriction
}

export class Ruled {
  readonly #owner: Owner
  readonly #reader: Reader
  readonly #place: Place
  #known: Array<Known> = []
  /** In a run that may write: the collections that its rules have read. */
  #sources: Set<string> | undefined
  #lock: Semaphore.Semaphore | undefined

  constructor(owner: Owner, reader: Reader) {
    this.#owner = owner
    this.#reader = reader
    this.#place = { name: owner.name, isBackground: false }
  }

  reading(): Reader {
    const reader = this.#reader
    const under = <A>(definition: Any, use: (visible: Restriction) => Effect.Effect<A>) => {
      const visible = this.#restrictionOf(definition, "read")
      return visible && Effect.flatMapEager(visible, use)
    }
    return {
      ...reader,
      get: (definition, id) =>
        under(definition, (visible) =>
          Effect.flatMapEager(reader.get(definition, id), (stored) =>
            Effect.mapEager(
              stored ? asTestedBy(visible, definition, stored) : Effect.undefined,
              (shown) => (shown && visible.has(shown) ? shown : undefined)
            )
          )
        ) ?? reader.get(definition, id),
      find: (definition, read) =>
        under(definition, (visible) => reader.find(definition, visible.narrow(read))) ??
        reader.find(definition, read),
      count: (definition, read) =>
        under(definition, (visible) => reader.count(definition, visible.narrow(read))) ??
        reader.count(definition, read),
      group: (definition, query, grouping) =>
        under(definition, (visible) => reader.group(definition, visible.narrow(query), grouping)) ??
        reader.group(definition, query, grouping)
    }
  }

  /** A rule sees the writes of its run, such as the membership in an organisation that it has just founded. */
  writing(write: Write): DbWrite["Service"] {
    const sources = (this.#sources = new Set())
    return (definition, operation) => {
      const { collection } = definition
      const visible = this.#restrictionOf(definition, "read")
      const actor = Fiber.getCurrent()!.getRef(Acting)
      const mayBeRefused = actor?._tag === "Named" && actor.mayBeRefused === true
      const writing =
        visible === undefined
          ? write(definition, operation, undefined, this.#visibleIn)
          : Effect.flatMap(
              Effect.all([visible, this.#restrictionOf(definition, "write")!]),
              (both) => {
                const permit = new Permit(collection, ...both, mayBeRefused)
                return write(definition, operation, permit, this.#visibleIn)
              }
            )
      return Effect.map(writing, (written) => {
        if (sources.has(collection)) this.#known = []
        return written
      })
    }
  }

  readonly #visibleIn: VisibleIn = (definition) =>
    Effect.withFiber((fiber) => {
      const { gate } = this.#owner.host
      const actor = fiber.getRef(Acting)
      const { collection } = definition
      const isRuled = gate.options.ruled.has(collection) && actor !== undefined
      return (isRuled ? this.#restrictionOf(definition, "read") : undefined) ?? Effect.undefined
    })

  /** Undefined if the calling fiber may use all documents. */
  #restrictionOf(definition: Any, kind: Kind): Effect.Effect<Restriction> | undefined {
    const fiber = Fiber.getCurrent()!
    const actor = fiber.getRef(Acting)
    const decision = this.#owner.host.gate.decide(definition, "db", actor, this.#place)
    if (decision === "all") return undefined
    if (decision !== "ruled") return Effect.die(decision)
    const compute = () => this.#compute(actor as User, definition.collection, kind)
    return fiber === this.#reader.meter!.fiber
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
    const policies = byGate.get(this.#owner.host.gate)!
    const computing = restrictionFor(actor, policies, collection, kind, this.#readerOfRules())
    if (computing === undefined)
      return Effect.die(lacksUser(this.#place, collection, "db", kindOf(actor)))
    return Effect.map(computing, (restriction) => {
      known.push({ actor, collection, kind, restriction })
      return restriction
    })
  }

  #readerOfRules(): Reader {
    const [reader, sources] = [{ ...this.#reader, skips: false }, this.#sources]
    if (sources === undefined) return reader
    const noted = (definition: Any) => (sources.add(definition.collection), definition)
    return {
      ...reader,
      get: (definition, id) => reader.get(noted(definition), id),
      find: (definition, read) => reader.find(noted(definition), read),
      count: (definition, read) => reader.count(noted(definition), read),
      group: (definition, ...rest) => reader.group(noted(definition), ...rest)
    }
  }
}

/** A rule sees the fields that an upgrade or a default supplies (DB70). */
const asTestedBy = ({ filter }: Restriction, definition: Any, stored: Stored) => {
  const supplied = suppliedBy(definition)
  return supplied && fieldsIn(filter).some((field) => supplied.differences(field))
    ? Effect.map(currentForm(definition, stored), (document) => ({ ...stored, document }) as Stored)
    : Effect.succeed(stored)
}
