/** Asks the gate for each read and write of one run, and applies the rules of collections to it (AC3 to AC5). */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Semaphore from "effect/Semaphore"
import type { Stored } from "@distri/store/state/State"
import { lacksUser } from "../../database/caller/Gate.ts"
import type { Any } from "../../database/collection/Collection.ts"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import { Acting, type Named, type Place, type Resolved } from "../../rpc/Actor.ts"
import type { DbRead } from "../DbRead.ts"
import type { DbOperation } from "../DbWrite.ts"
import type { Meter } from "../internal/meter.ts"
import { type Answer, type ReadRequest, type Send, toReader } from "../ReadRequest.ts"
import { asTestedBy } from "../stored/upgraded.ts"
import { kindOf, restrictionFor } from "./actors.ts"
import { Permit, type VisibleIn } from "./permit.ts"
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

export class Rules {
  readonly #host: FunctionHost
  readonly #meter: Meter
  readonly #send: Send
  readonly #place: Place
  #known: Array<Known> = []
  /** The collections that the rules have read. */
  #sources: Set<string> | undefined
  #lock: Semaphore.Semaphore | undefined

  /** `send` answers the reads of the rules themselves. */
  constructor(host: FunctionHost, meter: Meter, send: Send) {
    this.#host = host
    this.#meter = meter
    this.#send = send
    this.#place = { name: meter.name, isBackground: false }
  }

  read(request: ReadRequest, next: Send): Effect.Effect<Answer> {
    const computing = this.#restrictionOf(request.definition, "read")
    return computing === undefined
      ? next(request)
      : Effect.flatMapEager(computing, (visible) => readVisible(visible, request, next))
  }

  /** A rule sees the writes of its run, such as the membership in an organisation that it has just founded. */
  write<A, E>(
    definition: Any,
    operation: DbOperation,
    next: (permit: Permit | undefined, visibleIn: VisibleIn) => Effect.Effect<A, E>
  ): Effect.Effect<A, E> {
    const { collection } = definition
    const visible = this.#restrictionOf(definition, "read")
    const actor = Fiber.getCurrent()!.getRef(Acting)
    const mayBeRefused = actor?._tag === "Named" && actor.mayBeRefused === true
    const writing =
      visible === undefined
        ? next(undefined, this.#visibleIn)
        : Effect.flatMap(Effect.all([visible, this.#restrictionOf(definition, "write")!]), (both) =>
            next(new Permit(collection, ...both, mayBeRefused), this.#visibleIn)
          )
    if (this.#host.gate.options.ruled.size === 0) return writing
    return Effect.map(writing, (written) => {
      if (this.#sources?.has(collection) || this.#cascadesToSource(collection, operation))
        this.#known = []
      return written
    })
  }

  #cascadesToSource(collection: string, { _tag }: DbOperation): boolean {
    const [{ references }, sources] = [this.#host, this.#sources]
    if (sources === undefined || !_tag.startsWith("Delete")) return false
    return [...references.below([collection])].some((name) =>
      references.to(name).some(({ from }) => sources.has(from.collection))
    )
  }

  readonly #visibleIn: VisibleIn = (definition) =>
    Effect.withFiber((fiber) => {
      const { gate } = this.#host
      const actor = fiber.getRef(Acting)
      const { collection } = definition
      const isRuled = gate.options.ruled.has(collection) && actor !== undefined
      return (isRuled ? this.#restrictionOf(definition, "read") : undefined) ?? Effect.undefined
    })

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

  #readerOfRules(): DbRead["Service"] {
    const send: Send = (request) => {
      ;(this.#sources ??= new Set()).add(request.definition.collection)
      return this.#send(request)
    }
    return toReader(send, this.#meter, /* skips */ false)
  }
}

/** The access decision for each kind of read. A new kind without one does not compile. */
const readVisible = (
  visible: Restriction,
  request: ReadRequest,
  next: Send
): Effect.Effect<Answer> => {
  switch (request._tag) {
    case "get":
      return Effect.flatMapEager(next(request), (stored) =>
        Effect.mapEager(
          asTestedBy(visible, request.definition, stored ? [stored as Stored] : []),
          ([shown]) => (shown && visible.has(shown) ? shown : undefined)
        )
      )
    case "find":
    case "count":
    case "group":
      return next({ ...request, query: visible.narrow(request.query) } as ReadRequest)
  }
}
