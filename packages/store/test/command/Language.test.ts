import { assert, describe, it } from "@effect/vitest"
import type * as SchemaAST from "effect/SchemaAST"
import { createHash } from "node:crypto"
import * as fs from "node:fs"
import * as path from "node:path"
import { Command, Operation, Sender } from "../../src/command/Command.ts"
import * as CommandCodec from "../../src/command/CommandCodec.ts"
import * as Language from "../../src/command/Language.ts"
import { envelope, type Row, rows } from "../../src/command/languageTable.ts"
import * as Filter from "../../src/filter/Filter.ts"
import * as Sort from "../../src/query/Sort.ts"
import { isSparse } from "../../src/state/IndexKeys.ts"
import * as State from "../../src/state/State.ts"
import * as TextIndex from "../../src/text/TextIndex.ts"
import { addToSet, push } from "../../src/update/arrayOperators.ts"
import { typeNames } from "../../src/value/Compare.ts"
import { add, batch, create, Node, type Op, system } from "../model/node.ts"

describe("the table", () => {
  it("[WR13] lists exactly the operations, fields and literals of the schemas", () => {
    const actual = Operation.members.flatMap(({ ast }) => namesIn(ast, tagOf(ast)!))
    assertSame(
      actual,
      rows.flatMap(({ fields }) => linesOf(fields))
    )
  })

  it("[WR13] lists exactly the keywords that the parsers accept", () => {
    // JSON spells dates and bytes with these two, so a filter rejects them before it reads any operator.
    const candidates = dollarWordsInSource().filter((name) => name !== "$date" && name !== "$bytes")
    const modifiersOf = (operator: typeof push) =>
      candidates.filter((name) => !issueOf(operator({ [name]: 1 })).startsWith("expected only"))
    const actual = linesOf({
      filter: candidates.filter(isFilterOperator),
      $type: typeNames,
      push: modifiersOf(push),
      addToSet: modifiersOf(addToSet),
      index: candidates.filter(
        (name) => TextIndex.fieldOf(`a.${name}`) === "a" || isSparse(`a.${name}`)
      ),
      sort: candidates.filter(isSortKeyword)
    })
    assertSame(
      actual,
      rows.flatMap(({ keywords }) => linesOf(keywords))
    )
  })

  it("[WR13] lists exactly the senders and the fields of a command", () => {
    const actual = [
      ...linesOf({ Command: Object.keys(Command.fields) }),
      ...Sender.members.flatMap(({ ast }) => namesIn(ast, tagOf(ast)!))
    ]
    assertSame(actual, linesOf(envelope))
  })

  // Never change a hash. What is new belongs in a new row.
  it.each<[string, Row, string]>([
    ["the envelope", { fields: envelope }, "5c335e8951ed012d"],
    ["language 1", rows[0]!, "143229b502d3071e"],
    ["language 2", rows[1]!, "0093ef4681aa8e63"],
    ["language 3", rows[2]!, "6bd91831a12642cf"],
    ["language 4", rows[3]!, "397093b827186eb0"],
    ["language 5", rows[4]!, "8f1606b08a6a9681"]
  ])("[WR13] has %s as it was released", (_, { fields, keywords }, hash) => {
    const text = [...linesOf(fields), ...linesOf(keywords)].toSorted().join("\n")
    assert.strictEqual(createHash("sha256").update(text).digest("hex").slice(0, 16), hash)
  })
})

const index = (fields: object) => ({ _tag: "CreateIndex", collection: "a", index: fields })

describe("the language of an operation", () => {
  const update = { _tag: "UpdateDocument", collection: "a", id: "1" }
  const remove = { _tag: "DeleteDocuments", collection: "a" }

  it.each<[object, string | undefined]>([
    [{ ...update, set: { a: 1 }, push: undefined }, undefined],
    [{ ...update, push: { a: 1 } }, "push"],
    [{ _tag: "AlterCollection", collection: "a" }, "AlterCollection"],
    [{ ...remove, filter: { a: "$contains", b: { $type: ["date"] } } }, undefined],
    [{ ...remove, filter: { $or: [{ a: { $not: { $contains: "b" } } }] } }, "$contains"],
    [index({ name: "i", keys: ["a.b"], unique: true }), undefined],
    [index({ name: "i", keys: ["a", "b.$folded"] }), "$folded"],
    // A mistake must not enable a language.
    [index({ name: "i", keys: ["a"], uniq: true }), undefined],
    [{ ...remove, filter: { a: { $regex: "b" } } }, undefined]
  ])("[WR13] is the lowest that has all names in %j", (fields, feature) => {
    const single = fields as Operation
    for (const operation of [single, { _tag: "Batch", operations: [single] } as Operation]) {
      assert.strictEqual(Language.newFeatureOf(operation), feature)
      assert.strictEqual(Language.of(operation), feature === undefined ? 1 : 2)
      assert.isUndefined(Language.newFeatureOf(operation, 2))
    }
  })

  it("[WR13] is 3 for a long list, which a command of language 2 still cannot use", () => {
    const filter = { n: { $in: Array.from({ length: 1001 }, (_, at) => at) } }
    const read = { collection: "a", filter, position: 0, hash: 0, count: true }
    const conditional = { ...update, set: { n: 1 }, if: filter }
    const operations = [
      { ...remove, filter },
      { _tag: "Batch", operations: [conditional] },
      { _tag: "Batch", operations: [], reads: [{ ...read, filter: { ...filter, m: 1 } }] }
    ] as ReadonlyArray<Op>
    for (const operation of operations) {
      const results = [2, 3].map((language) => {
        const node = new Node({ ...State.empty, language: 3 })
        node.run(batch(create(), add("1", { n: 1 })))
        const entry = node.entry(operation, system, language)
        assert.strictEqual(CommandCodec.decode(CommandCodec.encode(entry.command!))._tag, "Known")
        return node.apply(entry).result?._tag === "Written"
      })
      assert.deepStrictEqual([Language.of(operation as Operation), results], [3, [false, true]])
    }
  })

  it("[WR13] no language has a field that the table lacks, however deep", () => {
    const operations = [{ ...update, constraints: [{ filter: {}, invented: 1 }] }]
    const batch = { _tag: "Batch", operations } as unknown as Operation
    assert.strictEqual(Language.newFieldOf(batch, Language.latest), "invented")
  })
})

const assertSame = (actual: ReadonlyArray<string>, listed: ReadonlyArray<string>) => {
  const unlisted = actual.filter((line) => !listed.includes(line))
  assert.isEmpty(unlisted, `add a language to languageTable.ts for ${unlisted.join(", ")}`)
  assert.sameMembers([...listed], [...new Set(actual)])
}

/** One line for each name at a place, or the place alone if it has no names. */
const linesOf = (namesByPlace: Readonly<Record<string, ReadonlyArray<string>>> = {}) =>
  Object.entries(namesByPlace).flatMap(([place, names]) =>
    names.length === 0 ? [place] : names.map((name) => `${place}: ${name}`)
  )

const tagOf = (ast: SchemaAST.Objects): string | undefined => {
  const tag = ast.propertySignatures.find(({ name }) => name === "_tag")?.type
  return tag?._tag === "Literal" ? String(tag.literal) : undefined
}

/** The lines of `linesOf` for a schema at `place`. Throws on a schema that the table cannot describe. */
const namesIn = (ast: SchemaAST.AST, place: string): ReadonlyArray<string> => {
  switch (ast._tag) {
    case "Objects": {
      const tag = tagOf(ast)
      if (tag !== undefined && tag !== place) return [`${place}: ${tag}`]
      const fields = ast.propertySignatures.filter(({ name }) => name !== "_tag")
      return [
        ...linesOf({ [place]: fields.map(({ name }) => String(name)) }),
        ...fields.flatMap(({ name, type }) => namesIn(type, `${place}.${String(name)}`))
      ]
    }
    case "Arrays":
      return [...ast.elements, ...ast.rest].flatMap((item) => namesIn(item, place))
    case "Union":
      return ast.types.flatMap((member) => namesIn(member, place))
    case "Literal":
      return [`${place}: ${ast.literal}`]
    case "String":
    case "Number":
    case "Boolean":
    case "Declaration":
      return []
    default:
      throw new Error(`${place} has a schema of the kind ${ast._tag}`)
  }
}

/** The parsers cannot list their keywords, so they are asked about every `$word` in the package. */
const dollarWordsInSource = () => {
  const folder = path.join(import.meta.dirname, "../../src")
  const files = fs.readdirSync(folder, { recursive: true, encoding: "utf8" })
  const words = files
    .filter((file) => file.endsWith(".ts"))
    .flatMap((file) => fs.readFileSync(path.join(folder, file), "utf8").match(/\$\w+/g) ?? [])
  return [...new Set(words)]
}

const issueOf = (parsed: object) => ("issue" in parsed ? String(parsed.issue) : "")

const isSortKeyword = (name: string) =>
  [name, `a.${name}`].some((path) => !issueOf(Sort.parse([[path, 1]])).startsWith("no field"))

const isFilterOperator = (name: string) =>
  [{ [name]: 1 }, { a: { [name]: 1 } }].some(
    (filter) => !issueOf(Filter.parse(filter)).startsWith("it is not an operator")
  )
