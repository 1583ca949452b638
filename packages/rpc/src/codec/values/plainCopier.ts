/**
 * Compiles a *plain* schema into one function that validates a value and copies it. A plain schema has only structs,
 * lists, primitives and dates, and no transformation. Most documents and results have one.
 *
 * Effect's own compiler gives up at a date, and its result shares that date with the input.
 *
 * A copier is only a shortcut. It may reject a valid value, and the caller then asks Effect, which also words the error.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { filtersOf } from "./Parts.ts"

/** Returns what Effect would parse from `value`, or undefined if Effect has to decide. */
export type Copier = (value: unknown) => unknown

/** `mapDate` gets each valid date, and returns what the copy has in its place. */
export const plainCopier = (ast: SchemaAST.AST, mapDate: (date: Date) => unknown): Copier => {
  if (!isPlain(ast)) return rejectAll
  try {
    return new Program(mapDate).compile(ast)
  } catch (error) {
    // The runtime forbids generated code.
    if (error instanceof EvalError) return rejectAll
    throw error
  }
}

const rejectAll: Copier = () => undefined

const primitives = new Set(["String", "Number", "Boolean", "Null", "Undefined", "Literal"])

const isPrimitive = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Union" ? ast.types.every(isPrimitive) : primitives.has(ast._tag)

export const isPlain = (ast: SchemaAST.AST): boolean => {
  const hasEncodingChecks = "encodingChecks" in ast && ast.encodingChecks !== undefined
  if (ast.encoding || hasEncodingChecks || ast.annotations?.["parseOptions"]) return false
  switch (ast._tag) {
    case "Declaration":
      return isDate(ast) && ast.checks === undefined
    case "Arrays":
      return isPlainList(ast)
    case "Objects":
      return isPlainStruct(ast)
    case "Union":
      return isPlainUnion(ast)
    case "Literal":
      return typeof ast.literal !== "bigint" && ast.literal !== 0
    default:
      return primitives.has(ast._tag)
  }
}

const isDate = ({ annotations, run }: SchemaAST.Declaration) =>
  run === Schema.Date.ast.run &&
  annotations?.["toCodecJson"] === Schema.Date.ast.annotations?.["toCodecJson"]

/** A check gets the copy, so it must not expect a date there. */
const isPlainList = ({ checks, elements, rest }: SchemaAST.Arrays) =>
  elements.length === 0 &&
  rest.length === 1 &&
  rest.every((item) => isPlain(item) && (checks === undefined || isPrimitive(item)))

const isPlainStruct = ({ checks, indexSignatures, propertySignatures }: SchemaAST.Objects) =>
  checks === undefined &&
  indexSignatures.length === 0 &&
  propertySignatures.length > 0 &&
  propertySignatures.every(
    ({ name, type }) => typeof name === "string" && !(name in Object.prototype) && isPlain(type)
  )

/** With two structs, the second could take a value that the first has rejected although it is valid. */
const isPlainUnion = ({ checks, options, types }: SchemaAST.Union) =>
  checks === undefined &&
  options?.mode !== "oneOf" &&
  types.every(isPlain) &&
  types.filter((member) => !isPrimitive(member)).length <= 1

/** Has a function for each part of the schema. The only text from the schema is the quoted names of fields. */
class Program {
  readonly #constants: Array<unknown> = []
  readonly #functions: Array<string> = []
  readonly #mapDate: string

  constructor(mapDate: (date: Date) => unknown) {
    this.#mapDate = this.#constant(mapDate)
  }

  compile(ast: SchemaAST.AST): Copier {
    const main = this.#functionFor(ast)
    // Effect turns what a check or a getter throws into a defect.
    const source = `${this.#functions.join("\n")}
      return (value) => { try { return ${main}(value) } catch {} }`
    const names = this.#constants.map((_, at) => `constant${at}`)
    return new Function(...names, source)(...this.#constants)
  }

  #constant(value: unknown): string {
    return `constant${this.#constants.push(value) - 1}`
  }

  #functionFor(ast: SchemaAST.AST): string {
    const body = this.#copying(ast)
    const checks = (ast.checks ?? []).flatMap(filtersOf).map((filter) => {
      const args = `copy, ${this.#constant(ast)}, ${this.#constant({})}`
      return `if (${this.#constant(filter)}.run(${args})) return;`
    })
    const name = `copy${this.#functions.length}`
    this.#functions.push(
      `const ${name} = (value) => { let copy = value; ${body} ${checks.join("")} return copy };`
    )
    return name
  }

  /** Statements that set `copy` from `value`, or return nothing. */
  #copying(ast: SchemaAST.AST): string {
    switch (ast._tag) {
      case "String":
        return `if (typeof value !== "string") return;`
      case "Boolean":
        return `if (typeof value !== "boolean") return;`
      case "Number":
        // JSON has no form for the others.
        return `if (!Number.isFinite(value) || Object.is(value, -0)) return;`
      case "Null":
        return `if (value !== null) return;`
      case "Literal":
        return `if (value !== ${this.#constant(ast.literal)}) return;`
      case "Declaration":
        return `if (!(value instanceof Date) || Number.isNaN(value.getTime())) return;
          copy = ${this.#mapDate}(value);`
      case "Arrays":
        return `if (!Array.isArray(value)) return;
          copy = [];
          for (let at = 0; at < value.length; at += 1)
            if ((copy[at] = ${this.#functionFor(ast.rest[0]!)}(value[at])) === undefined) return;`
      case "Objects":
        return this.#copyingFields(ast.propertySignatures)
      case "Union": {
        const tries = ast.types.map((member) => `if (${this.#rejects("copy", member, "value")})`)
        return `${tries.join(" ")} return;`
      }
      default:
        return "return;"
    }
  }

  /** The fields before the first optional one are in a literal, which gives the object its size at once. */
  #copyingFields(fields: ReadonlyArray<SchemaAST.PropertySignature>): string {
    const literal: Array<string> = []
    const statements = fields.map(({ name, type }, at) => {
      const key = JSON.stringify(name)
      const assignment = `if (${this.#rejects(`copy[${key}]`, type, `value[${key}]`)}) return;`
      if (SchemaAST.isOptional(type)) return `if (${key} in value) ${assignment}`
      if (literal.length === at) literal.push(`${key}: undefined`)
      return assignment
    })
    return `if (typeof value !== "object" || value === null || Array.isArray(value)) return;
      copy = { ${literal.join(", ")} };
      ${statements.join("\n")}`
  }

  /** An expression that copies `source` to `target`, and is true if that has failed. */
  #rejects(target: string, ast: SchemaAST.AST, source: string): string {
    return `(${target} = ${this.#functionFor(ast)}(${source})) === undefined`
  }
}
