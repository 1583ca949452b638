/**
 * Compares the shape that a caller has of a service with the shape that a node has.
 *
 * One side writes each part, and the other reads it. The part fits if the reader takes every value that the
 * writer may write. The comparison is careful: where it cannot tell, it says that some values do not fit.
 */
import { VersionMismatch } from "../RpcError.ts"
import type { Check, Field, Shape, Type } from "./Shape.ts"

/**
 * - `ignored`: the reader does not know the field, and drops it.
 * - `some`: a call fails if it has a value that the reader does not take.
 * - `all`: no call can succeed, so none starts.
 *
 * @category models
 */
export type Severity = (typeof severities)[number]
const severities = ["ignored", "some", "all"] as const

/** `path`: as in `payload.items[].price`. `caller`, `node`: what each has there. @category models */
export interface Difference {
  readonly path: string
  readonly caller: string
  readonly node: string
  readonly severity: Severity
}

/** @category combinators */
export const compare = (caller: Shape, node: Shape): ReadonlyArray<Difference> => {
  if (caller.flow !== node.flow)
    return [{ path: "the kind", caller: caller.flow, node: node.flow, severity: "all" }]
  const [toNode, toCaller] = [new Comparison(caller, node), new Comparison(node, caller)]
  const sent = [...toNode.part("payload"), ...toNode.part("input")]
  // A call need not fail.
  const answered = [...toCaller.part("result"), ...toCaller.part("error").map(sometimes)]
  return [
    ...sent.map(({ read, written, ...gap }) => ({ ...gap, caller: written, node: read })),
    ...answered.map(({ read, written, ...gap }) => ({ ...gap, caller: read, node: written }))
  ]
}

/** The error for a difference between schemas, as the caller sees it. @category errors */
export const schemaMismatch = (
  service: string,
  { caller, node, path }: Omit<Difference, "severity">,
  started = false
): VersionMismatch =>
  // Cut, since they may repeat the caller's data, and have to fit into the head of a reply.
  new VersionMismatch({
    what: `${path.slice(0, 1000)} of ${service}`,
    ours: caller.slice(0, 1000),
    theirs: node.slice(0, 1000),
    ...(started && { started })
  })

interface Gap extends Pick<Difference, "path" | "severity"> {
  readonly written: string
  readonly read: string
}
type Gaps = ReadonlyArray<Gap>

/** Of one type; the worst are kept. A type that is used in many places would repeat its gaps in each. */
const gapsMax = 50

const rank = ({ severity }: Gap) => severities.indexOf(severity)
const worst = (gaps: Gaps) => Math.max(-1, ...gaps.map(rank))
const isHopeless = (gaps: Gaps) => gaps.some(({ severity }) => severity === "all")
const sometimes = (gap: Gap): Gap => (gap.severity === "all" ? { ...gap, severity: "some" } : gap)
const under = (step: string, gaps: Gaps) => gaps.map((gap) => ({ ...gap, path: step + gap.path }))

class Comparison {
  readonly #writer: Shape
  readonly #reader: Shape
  readonly #known = new Map<string, Gaps>()

  constructor(writer: Shape, reader: Shape) {
    this.#writer = writer
    this.#reader = reader
  }

  part(name: "payload" | "input" | "result" | "error"): Gaps {
    return under(name, this.#types(this.#writer[name], this.#reader[name]))
  }

  #types(written: number, read: number): Gaps {
    const pair = `${written} ${read}`
    if (!this.#known.has(pair)) {
      // Inside itself, a recursive type has no further gaps.
      this.#known.set(pair, [])
      const gaps = this.#unions(written, read).toSorted((one, other) => rank(other) - rank(one))
      this.#known.set(pair, gaps.slice(0, gapsMax))
    }
    return this.#known.get(pair)!
  }

  /** Each member that is written is compared with the member that reads it best. */
  #unions(written: number, read: number): Gaps {
    const whole = { written: describe(this.#writer, written), read: describe(this.#reader, read) }
    const here = { all: gapAt("all", whole), some: gapAt("some", whole) }
    const readers = membersOf(this.#reader, read)
    const each = membersOf(this.#writer, written).map(
      (member) =>
        readers
          .map((reader) => this.#members(member, reader, here))
          .toSorted((one, other) => worst(one) - worst(other))
          .find((gaps) => gaps[0] !== here.all) ?? [here.all]
    )
    const gaps = each.flat()
    if (each.every(isHopeless)) return [...new Set(gaps)]
    return [...new Set(gaps.map((gap) => (gap === here.all ? here.some : sometimes(gap))))]
  }

  #members(written: Type, read: Type, here: Record<"all" | "some", Gap>): Gaps {
    if (read.kind === "void") return []
    if (read.kind === "unknown") return keptAsJson.includes(written.kind) ? [] : [here.some]
    if (written.kind === "unknown") return [here.some]
    if ((written.kind === "void" ? "undefined" : written.kind) !== read.kind) return [here.all]
    if (read.literal !== undefined && written.literal !== read.literal)
      return [written.literal === undefined ? here.some : here.all]
    if (this.#hasOtherTag(written, read)) return [here.all]
    const { checks = [] } = read
    const passes = checks.every((check) => written.checks?.some((own) => implies(own, check)))
    const isParsable = read.decoded === undefined || written.decoded !== undefined
    const both = (part: "decoded" | "keys") =>
      written[part] === undefined || read[part] === undefined
        ? []
        : this.#types(written[part], read[part]).map(sometimes)
    return [
      ...(passes && isParsable ? [] : [here.some]),
      ...both("decoded"),
      ...under("[key]", both("keys")),
      ...this.#inside(written, read)
    ]
  }

  #hasOtherTag(written: Type, read: Type): boolean {
    const theirs = new Map(tagsOf(this.#reader, read))
    return tagsOf(this.#writer, written).some(([name, tag]) => (theirs.get(name) ?? tag) !== tag)
  }

  #inside(written: Type, read: Type): Gaps {
    const [writes, reads] = [fieldsOf(written), fieldsOf(read)]
    const [more, takesMore] = [restOf(written), restOf(read)]
    const isObject = read.kind === "object"
    const gaps = Array.from(new Set([...writes.keys(), ...reads.keys()]), (name) => {
      const inner = this.#field(writes.get(name) ?? more, reads.get(name) ?? takesMore, isObject)
      if (isObject) return under(`.${name}`, inner)
      // A declaration, such as an `Option`, may be empty.
      return read.kind === "array" ? under(`[${name}]`, inner) : inner.map(sometimes)
    })
    return [...gaps.flat(), ...under("[]", this.#field(more, takesMore, isObject))]
  }

  #field(written: Field | undefined, read: Field | undefined, mayDrop: boolean): Gaps {
    const here = (severity: Severity) =>
      gapAt(severity, {
        written: describeField(this.#writer, written),
        read: describeField(this.#reader, read)
      })
    if (written === undefined) return read?.isOptional === false ? [here("all")] : []
    if (read === undefined) return [here(mayDrop ? "ignored" : written.isOptional ? "some" : "all")]
    const gaps = this.#types(written.type, read.type)
    if (!written.isOptional) return gaps
    if (read.isOptional) return gaps.map(sometimes)
    return isHopeless(gaps) ? gaps : [here("some"), ...gaps.filter(({ path }) => path !== "")]
  }
}

const gapAt = (severity: Severity, sides: Pick<Gap, "read" | "written">): Gap => ({
  path: "",
  severity,
  ...sides
})

const fieldsOf = ({ fields = [] }: Type) => new Map(fields.map((field) => [field.name, field]))

const restOf = ({ rest }: Type): Field | undefined =>
  rest === undefined ? undefined : { name: "", type: rest, isOptional: true }

/** The fields that have one value, by which the members of a union are told apart. */
const tagsOf = ({ types }: Shape, { fields = [], kind }: Type) =>
  fields.flatMap(({ isOptional, name, type }) => {
    const literal = kind === "object" && !isOptional ? types[type]?.literal : undefined
    return literal === undefined ? [] : [[name, literal] as const]
  })

/** The members of a union and of its unions, with the checks of these. Any other type is its own only member. */
const membersOf = ({ types }: Shape, index: number): ReadonlyArray<Type> => {
  const members: Array<Type> = []
  const found = new Map<number, ReadonlyArray<Check>>([[index, []]])
  for (const [at, inherited] of found) {
    const type = types[at]!
    const checks = [...inherited, ...(type.checks ?? [])]
    if (type.members === undefined) members.push(checks.length > 0 ? { ...type, checks } : type)
    else for (const member of type.members) found.set(member, checks)
  }
  return members
}

/** Other values may arrive in another form where the reader leaves their type open. */
const keptAsJson = ["unknown", "string", "number", "boolean", "null"]

const implies = (own: Check, wanted: Check): boolean =>
  own.id === wanted.id &&
  Object.entries(wanted.bounds).every(([name, bound]) =>
    /min/i.test(name) ? own.bounds[name]! >= bound : own.bounds[name]! <= bound
  )

const describe = (shape: Shape, index: number): string =>
  membersOf(shape, index)
    .map((type) => {
      const tags = tagsOf(shape, type).map(([name, tag]) => `${name}: ${tag}`)
      const name = tags.length > 0 ? `{ ${tags.join(", ")} }` : (type.literal ?? type.kind)
      const notes = (type.checks ?? []).map(({ text }) => text)
      if (type.decoded !== undefined) notes.push(`parsed to ${shape.types[type.decoded]!.kind}`)
      return notes.length > 0 ? `${name} (${notes.join(", ")})` : name
    })
    .join(" | ") || "nothing"

const describeField = (shape: Shape, field: Field | undefined): string =>
  field === undefined
    ? "nothing"
    : `${field.isOptional ? "optional " : ""}${describe(shape, field.type)}`
