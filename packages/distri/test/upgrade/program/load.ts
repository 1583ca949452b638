/** Every kind of call that a client of the upgrade check makes, each with the check of its answer. */
import { Address, type CallOptions, Client, GetDocument } from "@distri/core"
import { DistriNode } from "@distri/node"
import { DateTime, Effect, Layer, Option, Result, Schedule, Schema, Stream } from "effect"
import { isDeepStrictEqual } from "node:util"
import {
  advice,
  Book,
  cluster,
  Counters,
  Divide,
  DivisionByZero,
  Marks,
  Notes,
  type Parcel,
  Reverse,
  Turn,
  Visit
} from "./services.ts"

export interface Failure {
  readonly _tag: string
  readonly message: string
}

export interface Kind {
  readonly kind: string
  /** From the end of one call to the start of the next. */
  readonly everyMs: number
  /** `number`: how many calls of this kind came before. */
  readonly call: (number: number) => Effect.Effect<unknown, Failure>
}

/** Compares what is stored with what was acknowledged, while all clients pause. */
export interface Check {
  readonly kind: string
  readonly call: Effect.Effect<unknown, Failure>
}

/** The call returned a wrong result. */
export class WrongAnswer extends Schema.TaggedError<WrongAnswer>()("WrongAnswer", {
  issue: Schema.String
}) {
  override get message() {
    return this.issue
  }
}

export const wrong = (issue: string) => Effect.fail(new WrongAnswer({ issue }))

const show = (value: unknown): string => String(JSON.stringify(value)).slice(0, 200)

export const mustBe = (what: string, found: unknown, wanted: unknown) =>
  isDeepStrictEqual(found, wanted)
    ? Effect.void
    : wrong(`${what} is ${show(found)}, not ${show(wanted)}`)

const json = (value: unknown) => new TextEncoder().encode(JSON.stringify(value))
const parse = (bytes: Uint8Array): unknown => JSON.parse(new TextDecoder().decode(bytes))

/** With plain values only, which compare by what they hold. */
const plain = <T extends { readonly at: DateTime.Utc; readonly data: Uint8Array }>(value: T) => ({
  ...value,
  at: DateTime.toEpochMillis(value.at),
  data: [...value.data]
})

const bytesOf = (number: number) => Uint8Array.of(number, number >> 8, 0, 255)

const parcelOf = (number: number, at: DateTime.Utc): typeof Parcel.Type => ({
  text: `parcel ${number}: ä, €, 漢`,
  numbers: [number, -0.5, 2 ** 40 + number],
  at,
  data: bytesOf(number),
  ...(number % 3 > 0 && { note: number % 3 === 1 ? null : "" })
})

const largeBytes = 4 * 1024 * 1024

/** Has a parcel turned, and checks the result. */
const turn = (client: Client["Service"], number: number, options: CallOptions) =>
  Effect.gen(function* () {
    const parcel = parcelOf(number, yield* DateTime.now)
    const turned = yield* client.call(Turn, parcel, options)
    const { numbers, text } = parcel
    const wanted = {
      ...plain(parcel),
      text: text.split("").toReversed().join(""),
      numbers: numbers.toReversed()
    }
    yield* mustBe("the parcel", plain(turned), wanted)
  })

/** The errors of a call to a named node that is down, stopping, starting or overloaded. */
const away: ReadonlySet<string> = new Set([
  "CloudUnreachable",
  "DeadlineExceeded",
  "Draining",
  "NotReady",
  "Overloaded",
  "UnknownOutcome"
])
const isAway = ({ _tag }: Failure): boolean => away.has(_tag)

/**
 * A node that stops fails no call that can go elsewhere (CL17). A call that names its node cannot, so its
 * caller makes it again, for `maxMs`: one that is refused has not started, and one in doubt is safe to
 * repeat here. A client dials a node again within 5 s of the last try.
 */
const untilItServes = <A>(maxMs: number, call: Effect.Effect<A, Failure>) =>
  Effect.suspend(() => {
    const endMs = performance.now() + maxMs
    return Effect.retry(call, {
      while: (failure) => isAway(failure) && performance.now() < endMs,
      schedule: Schedule.spaced("100 millis")
    })
  })

export interface Options {
  readonly name: string
  readonly nodes: ReadonlyArray<string>
  /** The timeout of a call. */
  readonly timeoutMs: number
}

export const make = Effect.fnUntraced(function* ({ name, nodes, timeoutMs }: Options) {
  const within = { timeout: timeoutMs }
  const awayMaxMs = 2 * timeoutMs
  const client = yield* Client
  const marks = client.collection(Marks)
  const counters = client.collection(Counters)
  const addresses = yield* Effect.forEach(nodes, (node) => Effect.fromResult(Address.parse(node)))

  /** When each acknowledged mark was written, by its number. */
  const written = new Map<number, DateTime.Utc>()
  let increments = 0
  /** A write that failed may have taken effect: then the sums are not known. */
  let inDoubt = false
  const sure = <A, E>(write: Effect.Effect<A, E>) =>
    Effect.tapError(write, () => Effect.sync(() => (inDoubt = true)))

  const large = new Uint8Array(largeBytes).map((_, at) => at * 7 + (at >> 8))
  const reversed = Buffer.from(large.toReversed())

  /** One node may be away. */
  const stats = Effect.gen(function* () {
    const all = yield* client.collectStats
    const failures = nodes.flatMap((node): ReadonlyArray<Failure> => {
      const found = all.get(node)
      if (found === undefined) return [new WrongAnswer({ issue: `nothing is said of ${node}` })]
      return Result.isSuccess(found) ? [] : [found.failure]
    })
    const worst = failures.find((failure) => !isAway(failure)) ?? failures[1]
    if (worst !== undefined) yield* Effect.fail(worst)
  })

  const kinds: ReadonlyArray<Kind> = [
    { kind: "typed call", everyMs: 80, call: (number) => turn(client, number, within) },
    {
      kind: "body of 4 MiB",
      everyMs: 1500,
      call: () =>
        Effect.flatMap(client.call(Reverse, large, within), (bytes) =>
          reversed.equals(bytes) ? Effect.void : wrong(`${bytes.length} bytes are not those sent`)
        )
    },
    {
      kind: "typed error",
      everyMs: 150,
      call: Effect.fnUntraced(function* (dividend) {
        const end = yield* Effect.result(client.call(Divide, { dividend, divisor: 0 }, within))
        if (Result.isSuccess(end)) return yield* wrong(`a division by zero gave ${end.success}`)
        const { failure } = end
        if (!(failure instanceof DivisionByZero)) return yield* Effect.fail(failure)
        yield* mustBe("the error", { ...failure }, { _tag: "DivisionByZero", dividend, advice })
      })
    },
    {
      kind: "call by bytes",
      everyMs: 150,
      call: (number) =>
        Effect.flatMap(
          client.sendData(json({ dividend: number * 3, divisor: 3 }), "Divide", within),
          (bytes) => mustBe("the quotient", parse(bytes), number)
        )
    },
    {
      kind: "typed error by bytes",
      everyMs: 150,
      call: Effect.fnUntraced(function* (dividend) {
        const end = yield* Effect.result(
          client.sendData(json({ dividend, divisor: 0 }), "Divide", within)
        )
        if (Result.isSuccess(end)) return yield* wrong("a division by zero gave an answer")
        const { failure } = end
        if (failure._tag !== "ServiceError") return yield* Effect.fail(failure)
        yield* mustBe("the error", failure.error, { _tag: "DivisionByZero", dividend, advice })
      })
    },
    {
      kind: "call that runs once",
      everyMs: 80,
      call: (number) => {
        const ticket = `${name}-${number}`
        return Effect.flatMap(client.call(Book, ticket, within), (booked) =>
          mustBe("the ticket", booked, ticket)
        )
      }
    },
    ...addresses.map((node, at) => ({
      kind: `call to n${at + 1}`,
      everyMs: 150,
      call: (number: number) => untilItServes(awayMaxMs, turn(client, number, { ...within, node }))
    })),
    {
      kind: "call of a new client",
      everyMs: 1000,
      call: (number) =>
        Effect.flatMap(Client, (fresh) => turn(fresh, number, within)).pipe(
          Effect.provide(
            Client.layer({ seeds: nodes, cluster }).pipe(Layer.provide(DistriNode.layer))
          )
        )
    },
    {
      kind: "keyed call that writes",
      everyMs: 150,
      call: (number) =>
        Effect.flatMap(sure(client.call(Visit, `${name}-visits`, within)), (visits) =>
          inDoubt ? Effect.void : mustBe("the number of visits", visits, number + 1)
        )
    },
    {
      kind: "add a document",
      everyMs: 80,
      call: (number) =>
        Effect.gen(function* () {
          const at = yield* DateTime.now
          const mark = { _id: `${name}-${number}`, client: name, number, at, data: bytesOf(number) }
          yield* sure(marks.add(mark, within))
          written.set(number, at)
        })
    },
    {
      kind: "change a document",
      everyMs: 150,
      call: () =>
        Effect.tap(
          sure(counters.update(name, { inc: { count: 1 } }, { upsert: true, ...within })),
          () => Effect.sync(() => increments++)
        )
    },
    {
      kind: "read documents",
      everyMs: 150,
      call: () =>
        Effect.gen(function* () {
          const least = written.size
          const count = yield* marks.count({ client: name }, within)
          if (count < least)
            yield* wrong(`${least} documents were acknowledged, and ${count} are there`)
          const [number] = [...written.keys()].slice(-1)
          if (number === undefined) return
          const found = yield* marks.get(`${name}-${number}`, within)
          if (Option.isNone(found))
            yield* wrong(`document ${number} was acknowledged, and is not there`)
        })
    },
    {
      kind: "documents by bytes",
      everyMs: 250,
      call: (number) =>
        Effect.gen(function* () {
          const note = {
            _id: `${name}-${number}`,
            at: { $date: 1_893_456_000_000 + number },
            raw: { $bytes: "AQID" }
          }
          yield* client.sendDataWithParams(json(note), "AddDocument", ["notes"], within)
          const params = ["notes", note._id]
          const found = parse(
            yield* client.sendDataWithParams(new Uint8Array(0), "GetDocument", params, within)
          )
          yield* mustBe("the note", (found as { readonly document?: unknown }).document, note)
        })
    },
    {
      kind: "Stats of all nodes",
      everyMs: 500,
      call: () => untilItServes(awayMaxMs, stats)
    }
  ]

  const checks: ReadonlyArray<Check> = [
    {
      kind: "check: all documents",
      call: Effect.gen(function* () {
        const stored = new Map<number, unknown>()
        yield* Stream.runForEach(
          marks.stream({ filter: { client: name } }, { limit: 500, ...within }),
          ({ document }) => Effect.sync(() => stored.set(document.number, plain(document)))
        )
        for (const [number, at] of written) {
          const mark = { _id: `${name}-${number}`, client: name, number, at, data: bytesOf(number) }
          yield* mustBe(`document ${number}`, stored.get(number), plain(mark))
        }
      })
    },
    ...addresses.map((node, at) => ({
      kind: `check: sums on n${at + 1}`,
      call: Effect.gen(function* () {
        const { found } = yield* untilItServes(
          awayMaxMs,
          client.call(GetDocument, { collection: "counters", id: name }, { node, ...within })
        )
        if (!inDoubt) yield* mustBe("the sum", found?.document["count"] ?? 0, increments)
      })
    }))
  ]

  const create = Effect.forEach(
    [Marks, Counters, Notes],
    (collection) => client.collection(collection as typeof Marks).create
  )
  return { checks, create, kinds }
})
