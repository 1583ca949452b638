/**
 * Checks whether a caller's schemas for a service are compatible with a node's, by comparing their `Shape`s
 * (schemas as plain data, see `Shape.ts`).
 *
 * One side writes each part (payload, input stream, result, error), and the other side reads it. A part is
 * compatible if the reader accepts every value that the writer can produce. The check is conservative: when
 * in doubt, it reports the severity `some`.
 */
import { VersionMismatch } from "../request/RpcError.ts"
import type { Check, Field, Shape, Type } from "./Shape.ts"

/**
 * - `ignored`: the reader does not know the field, and drops it.
 * - `some`: the reader rejects some values, and calls with those values fail.
 * - `all`: no call can succeed, so the client sends none.
 */
export type Severity = (typeof severities)[number]
const severities = ["ignored", "some", "all"] as const

/** `caller` and `node` describe each side's type at `path`, such as `payload.items[].price`. */
export interface Difference {
  readonly path: string
  readonly caller: string
  readonly node: string
  readonly severity: Severity
}

/** `isStrict`: the node refuses the unknown fields of a payload (`unknownFields.ts`). */
export const compare = (
  caller: Shape,
  node: Shape,
  isStrict = false
): ReadonlyArray<Difference> => {
  // `flow` says which of the input and output streams the service has.
  if (caller.flow !== node.flow)
    return [{ path: "the kind", caller: caller.flow, node: node.flow, severity: "all" }]
  const [toNode, toCaller] = [new Comparison(caller, node, isStrict), new Comparison(node, caller)]
  const sent = [...toNode.comparePart("payload"), ...toNode.comparePart("input")]
  // An incompatible error type affects only the calls that fail.
  const received = [
    ...toCaller.comparePart("result"),
    ...toCaller.comparePart("error").map(capAtSome)
  ]
  return [
    ...sent.map(({ readerType, writerType, ...mismatch }) => ({
      ...mismatch,
      caller: writerType,
      node: readerType
    })),
    ...received.map(({ readerType, writerType, ...mismatch }) => ({
      ...mismatch,
      caller: readerType,
      node: writerType
    }))
  ]
}

/** The error for a difference between schemas, as the caller sees it. `started`: whether the handler has run. */
export const schemaMismatch = (
  service: string,
  { caller, node, path }: Omit<Difference, "severity">,
  started = false
): VersionMismatch =>
  // Truncated, because the strings may quote the caller's data and must fit in a reply's head (64 KiB).
  new VersionMismatch({
    what: `${path.slice(0, 1000)} of ${service}`,
    ours: caller.slice(0, 1000),
    theirs: node.slice(0, 1000),
    ...(started && { started })
  })

/** A `Difference` between the side that writes a value and the side that reads it. */
interface Mismatch extends Pick<Difference, "path" | "severity"> {
  readonly writerType: string
  readonly readerType: string
}
type Mismatches = ReadonlyArray<Mismatch>

/** Only the most severe mismatches of a type are kept, because they repeat wherever the type is used. */
const mismatchesMax = 50

const rank = ({ severity }: Mismatch) => severities.indexOf(severity)
const worstRank = (mismatches: Mismatches) => Math.max(-1, ...mismatches.map(rank))
const alwaysFails = (mismatches: Mismatches) =>
  mismatches.some(({ severity }) => severity === "all")
const capAtSome = (mismatch: Mismatch): Mismatch =>
  mismatch.severity === "all" ? { ...mismatch, severity: "some" } : mismatch
const prefixPaths = (step: string, mismatches: Mismatches) =>
  mismatches.map((mismatch) => ({ ...mismatch, path: step + mismatch.path }))

class Comparison {
  readonly #writer: Shape
  readonly #reader: Shape
  readonly #isStrict: boolean
  readonly #cache = new Map<string, Mismatches>()

  constructor(writer: Shape, reader: Shape, isStrict = false) {
    this.#isStrict = isStrict
    this.#writer = writer
    this.#reader = reader
  }

  comparePart(name: "payload" | "input" | "result" | "error"): Mismatches {
    return prefixPaths(name, this.#compareTypes(this.#writer[name], this.#reader[name]))
  }

  /** The arguments are indexes into each side's `Shape.types`. */
  #compareTypes(writerIndex: number, readerIndex: number): Mismatches {
    const pair = `${writerIndex} ${readerIndex}`
    if (!this.#cache.has(pair)) {
      // This placeholder ends the recursion for a type that contains itself.
      this.#cache.set(pair, [])
      const mismatches = this.#compareUnions(writerIndex, readerIndex).toSorted(
        (one, other) => rank(other) - rank(one)
      )
      this.#cache.set(pair, mismatches.slice(0, mismatchesMax))
    }
    return this.#cache.get(pair)!
  }

  /** Compares each member of the writer's union with the best matching member of the reader's union. */
  #compareUnions(writerIndex: number, readerIndex: number): Mismatches {
    const descriptions = {
      writerType: describe(this.#writer, writerIndex),
      readerType: describe(this.#reader, readerIndex)
    }
    const atThisPath = {
      all: mismatchAt("all", descriptions),
      some: mismatchAt("some", descriptions)
    }
    const readerMembers = membersOf(this.#reader, readerIndex)
    // If the first mismatch of two members is `atThisPath.all`, they are unrelated types.
    const perMember = membersOf(this.#writer, writerIndex).map(
      (writerMember) =>
        readerMembers
          .map((readerMember) => this.#compareMembers(writerMember, readerMember, atThisPath))
          .toSorted((one, other) => worstRank(one) - worstRank(other))
          .find((mismatches) => mismatches[0] !== atThisPath.all) ?? [atThisPath.all]
    )
    const mismatches = perMember.flat()
    // The severity stays `all` only if every member always fails.
    if (perMember.every(alwaysFails)) return [...new Set(mismatches)]
    return [
      ...new Set(
        mismatches.map((mismatch) =>
          mismatch === atThisPath.all ? atThisPath.some : capAtSome(mismatch)
        )
      )
    ]
  }

  /** `atThisPath` holds the mismatch to report, by severity, if the two types themselves differ. */
  #compareMembers(
    writerType: Type,
    readerType: Type,
    atThisPath: Record<"all" | "some", Mismatch>
  ): Mismatches {
    if (readerType.kind === "void")
      return this.#isStrict && writerType.kind === "object"
        ? this.#compareChildren(writerType, { kind: "object" })
        : []
    if (readerType.kind === "unknown")
      return jsonKinds.includes(writerType.kind) ? [] : [atThisPath.some]
    if (writerType.kind === "unknown") return [atThisPath.some]
    if ((writerType.kind === "void" ? "undefined" : writerType.kind) !== readerType.kind)
      return [atThisPath.all]
    if (readerType.literal !== undefined && writerType.literal !== readerType.literal)
      return [writerType.literal === undefined ? atThisPath.some : atThisPath.all]
    if (this.#haveConflictingTags(writerType, readerType)) return [atThisPath.all]
    const { checks = [] } = readerType
    const areChecksImplied = checks.every((check) =>
      writerType.checks?.some((writerCheck) => implies(writerCheck, check))
    )
    // The reader parses the string (`decoded`), but the writer may send any text.
    const mayFailToParse = readerType.decoded !== undefined && writerType.decoded === undefined
    const compareIfBothHave = (child: "decoded" | "keys") =>
      writerType[child] === undefined || readerType[child] === undefined
        ? []
        : this.#compareTypes(writerType[child], readerType[child]).map(capAtSome)
    return [
      ...(areChecksImplied && !mayFailToParse ? [] : [atThisPath.some]),
      ...compareIfBothHave("decoded"),
      ...prefixPaths("[key]", compareIfBothHave("keys")),
      ...this.#compareChildren(writerType, readerType)
    ]
  }

  #haveConflictingTags(writerType: Type, readerType: Type): boolean {
    const readerTags = new Map(tagsOf(this.#reader, readerType))
    return tagsOf(this.#writer, writerType).some(
      ([name, tag]) => (readerTags.get(name) ?? tag) !== tag
    )
  }

  #compareChildren(writerType: Type, readerType: Type): Mismatches {
    const [writerFields, readerFields] = [fieldsOf(writerType), fieldsOf(readerType)]
    const [writerRest, readerRest] = [restOf(writerType), restOf(readerType)]
    const isObject = readerType.kind === "object"
    const mismatches = Array.from(
      new Set([...writerFields.keys(), ...readerFields.keys()]),
      (name) => {
        const inner = this.#compareField(
          writerFields.get(name) ?? writerRest,
          readerFields.get(name) ?? readerRest,
          isObject
        )
        if (isObject) return prefixPaths(`.${name}`, inner)
        // A container such as `Option` may be empty, and then decodes even if its type parameters differ.
        return readerType.kind === "array" ? prefixPaths(`[${name}]`, inner) : inner.map(capAtSome)
      }
    )
    return [
      ...mismatches.flat(),
      ...prefixPaths("[]", this.#compareField(writerRest, readerRest, isObject))
    ]
  }

  #compareField(
    writerField: Field | undefined,
    readerField: Field | undefined,
    isInObject: boolean
  ): Mismatches {
    const fieldMismatch = (severity: Severity) =>
      mismatchAt(severity, {
        writerType: describeField(this.#writer, writerField),
        readerType: describeField(this.#reader, readerField)
      })
    if (writerField === undefined)
      return readerField?.isOptional === false ? [fieldMismatch("all")] : []
    if (readerField === undefined) {
      if (isInObject && !this.#isStrict) return [fieldMismatch("ignored")]
      return [fieldMismatch(writerField.isOptional ? "some" : "all")]
    }
    const mismatches = this.#compareTypes(writerField.type, readerField.type)
    if (!writerField.isOptional) return mismatches
    if (readerField.isOptional) return mismatches.map(capAtSome)
    // The writer may omit a field that the reader requires. Unless the types always fail, that mismatch
    // replaces the others at the field's own path.
    return alwaysFails(mismatches)
      ? mismatches
      : [fieldMismatch("some"), ...mismatches.filter(({ path }) => path !== "")]
  }
}

const mismatchAt = (
  severity: Severity,
  sides: Pick<Mismatch, "readerType" | "writerType">
): Mismatch => ({
  path: "",
  severity,
  ...sides
})

const fieldsOf = ({ fields = [] }: Type) => new Map(fields.map((field) => [field.name, field]))

/** The values of a record or the items of an array, as an optional field. */
const restOf = ({ rest }: Type): Field | undefined =>
  rest === undefined ? undefined : { name: "", type: rest, isOptional: true }

/** The required literal fields, which discriminate the members of a union. */
const tagsOf = ({ types }: Shape, { fields = [], kind }: Type) =>
  fields.flatMap(({ isOptional, name, type }) => {
    const literal = kind === "object" && !isOptional ? types[type]?.literal : undefined
    return literal === undefined ? [] : [[name, literal] as const]
  })

/** Flattens nested unions. Members inherit the checks of their unions. Any other type is a union of one. */
const membersOf = ({ types }: Shape, index: number): ReadonlyArray<Type> => {
  const members: Array<Type> = []
  const worklist = new Map<number, ReadonlyArray<Check>>([[index, []]])
  for (const [at, inherited] of worklist) {
    const type = types[at]!
    const checks = [...inherited, ...(type.checks ?? [])]
    if (type.members === undefined) members.push(checks.length > 0 ? { ...type, checks } : type)
    else for (const member of type.members) worklist.set(member, checks)
  }
  return members
}

/** The kinds that arrive unchanged if the reader's type is `unknown`. */
const jsonKinds = ["unknown", "string", "number", "boolean", "null"]

/** `name` is that of a bound, such as `minimum` or `maxLength`. */
const isLowerBound = (name: string) => /min/i.test(name)

/** Whether every value that passes the writer's check also passes the reader's. */
const implies = (writerCheck: Check, readerCheck: Check): boolean =>
  writerCheck.id === readerCheck.id &&
  Object.entries(readerCheck.bounds).every(([name, bound]) =>
    isLowerBound(name) ? writerCheck.bounds[name]! >= bound : writerCheck.bounds[name]! <= bound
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
