/**
 * Masks the JSON of a stored payload or result before an operator sees it (WF93).
 *
 * Operators mostly look at work that is stuck, often because it does not decode. So this follows the schema as far as
 * the JSON matches it. Field names cover a node that lacks the schema.
 */
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { AST } from "effect/SchemaAST"
import { builtInName } from "@distri/rpc/base/effectInternals"
import { withoutMarks } from "@distri/rpc/codec/json/jsonMarks"
import { unshared } from "@distri/rpc/codec/values/unshared"
import { hidden, maskCredentials, secretsIn, valuesIn } from "./mask.ts"

export { secretsIn }

/** Masking takes time for each secret and character. Listings show only half as many characters. */
const [secretsMax, jsonMaxLength] = [4000, 4000]

const secretNames = [
  /pass_?(word|wd|phrase|code)|secret|credential|mnemonic|(api|private)_?key|tokens?$/i,
  /(^|_)(pass|pwd?|pin|t?otp|jwt|sid|bearer|cookie|authorization|session(_?id)?)s?$/i,
  /(access|activation|auth|authorization|backup|confirm|confirmation|encryption|invitation|invite|license|login|magic|[2m]_?fa|otp|pin|recovery|reset|security|seed|session|signed|signing|verification|verify)_?(code|key|link|phrase|ur[il])s?$/i
]

export const isSecretName = (name: PropertyKey) =>
  secretNames.some((each) => each.test(String(name).replaceAll(/-|(?<=[a-z])(?=[A-Z])/g, "_")))

/** Masks all that is shown of one job, run, message or event. It remembers secrets, so pass the JSON first. */
export class Masker {
  readonly #secrets = new Set<string>()

  add(secrets: ReadonlyArray<string>): void {
    for (const secret of secrets) if (this.#secrets.size < secretsMax) this.#secrets.add(secret)
  }

  /** Returns the masked JSON text, or its beginning. */
  json(marked: unknown, schema?: Schema.Top): string {
    const json = withoutMarks(marked)
    const codec = schema && Schema.toCodecJson(schema as Schema.Codec<unknown, unknown>)
    const found: Array<unknown> = []
    const shown = hide(json, codec ? [codec.ast] : [], false, found)
    this.add(valuesIn(found))
    // A transformation may move a secret to where the schema does not show it.
    if (codec) {
      const decoded = Result.try(() => Schema.decodeUnknownSync(unshared(codec))(json))
      this.add(secretsIn(Result.getOrUndefined(decoded)))
    }
    return this.text((JSON.stringify(shown) ?? "null").slice(0, jsonMaxLength))
  }

  text(text: string): string {
    return maskCredentials(text, [...this.#secrets])
  }
}

/** `json` may have any of `schemas`. Adds what it hides to `found`. */
const hide = (
  json: unknown,
  schemas: ReadonlyArray<AST>,
  hasSecretName: boolean,
  found: Array<unknown>
): unknown => {
  if (json === null) return json
  const forms = formsOf(schemas)
  if ((hasSecretName && typeof json === "string") || forms.some(isRedacted)) {
    found.push(json)
    return hidden
  }
  const child = (value: unknown, key: string | number) => {
    const isSecret = typeof key === "number" ? hasSecretName : isSecretName(key)
    return hide(
      value,
      forms.flatMap((form) => childrenAt(form, key)),
      isSecret,
      found
    )
  }
  if (Array.isArray(json)) return json.map(child)
  return Predicate.isObject(json) ? Record.map(json as Record<string, unknown>, child) : json
}

const isRedacted = (ast: AST) => builtInName(ast) === "Redacted"

/** Adds the members of unions, and the encoded sides. */
const formsOf = (schemas: ReadonlyArray<AST>): Array<AST> => {
  const forms = new Set(schemas)
  for (const ast of forms) {
    for (const { to } of ast.encoding ?? []) forms.add(to)
    if (ast._tag === "Union") for (const member of ast.types) forms.add(member)
    if (ast._tag === "Suspend") forms.add(ast.thunk())
  }
  return [...forms]
}

const childrenAt = (ast: AST, key: string | number): ReadonlyArray<AST> => {
  if (ast._tag === "Arrays" && typeof key === "number")
    return key < ast.elements.length ? [ast.elements[key]!] : ast.rest
  if (ast._tag !== "Objects") return []
  const field = ast.propertySignatures.find(({ name }) => String(name) === key)
  return (field ? [field] : ast.indexSignatures).map(({ type }) => type)
}
