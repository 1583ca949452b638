/** Turns doc comments into Markdown, and the declarations of `tsc` into code for a reader. */
import { format } from "oxfmt"
import { type Declaration, docComment, isOwn } from "../declarations.ts"

export const markdownOf = (comment: string) =>
  comment
    .replaceAll(/^ *\/\*\* ?| *\*\/$|^ *\* ?(?!\/)/gm, "")
    .replaceAll(/ ?@(category|since) [\w.]+/g, "")
    .replace(/\s*@internal\b/, "\n\n**Internal.**")
    .replaceAll(/\n{3,}/g, "\n\n")
    .trim()

export const firstSentence = (markdown: string) =>
  markdown.split(/[.:](?:\s+(?=[A-Z`])|\n\n|$)/)[0]!.replaceAll("\n", " ")

const documentedStatic = new RegExp(
  String.raw`^    (${docComment.source})\n    static (readonly )?((\w+)[^]*?;)\n(?=    [\w/[]|\})`,
  "gm"
)

/** A declaration without its documented static members, and each of those as a declaration. */
export const splitStatics = (whole: Declaration): readonly [Declaration, ...Array<Declaration>] => [
  { ...whole, code: whole.code.replaceAll(documentedStatic, "") },
  ...[...whole.code.matchAll(documentedStatic)].map(([, comment, isValue, rest, name]) => ({
    file: whole.file,
    name: name!,
    comment: comment!,
    code: `${isValue ? "const" : "function"} ${rest}`
  }))
]

/** `tsc` declares what a class extends as a constant `X_base`. This puts its type in that place. */
const inlineBase = (code: string) =>
  code
    .replace(
      /^const (\w+_base): new <A[^]*?_tag: ("\w+");\n\} & Readonly<A>;\n(class [^]*?)\1/m,
      "$3Data.TaggedError($2)"
    )
    .replace(/^const (\w+_base): ([\w.]+<[^]*?>);\n(class [^]*?)\1/m, "$3$2")

/** The code has no paths of modules, so it stays the same when a file moves. */
export const codeOf = async ({ code, name }: Declaration) => {
  const plain = code.replaceAll(/import\("(.*?)"\)\./g, (_, specifier: string) =>
    isOwn(specifier) ? "" : `${specifier.split("/").at(-1)}.`
  )
  const formatted = await format("api.d.ts", inlineBase(plain), {
    semi: false,
    trailingComma: "none"
  })
  if (formatted.errors.length > 0) throw new Error(`${name}: ${formatted.errors[0]!.message}`)
  return formatted.code.trim()
}
