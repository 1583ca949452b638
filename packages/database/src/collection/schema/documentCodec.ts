/** Converts documents between their schema's type and their stored form. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import { InvalidDocument } from "@distri/store/command/Refusal"
import type { Document, Fields } from "@distri/store/value/Value"
import { isPassedThrough } from "@distri/rpc/codec/values/copyDecoded"
import { unshared } from "@distri/rpc/codec/values/unshared"
import type { Definition, DocumentSchema } from "./Definition.ts"
import { DocumentDecodeError } from "./CollectionError.ts"
import type { Found } from "../../protocol/Documents.ts"
import { decodeCopy } from "./decodeCopy.ts"
import { complete, hasDecodingDefaultInside } from "./schemaDefaults.ts"
import { chainOf } from "./Step.ts"

/** Begins the `issue` of a document for which an upgrade throws. */
export const upgradeFailed = "an upgrade failed"

/** Used during validation in place of an `_id` that will be generated later. It has a ULID's length. */
export const placeholderId = "0".repeat(26)

export interface DocumentCodec<D> {
  readonly collection: string
  /** Whether the collection migrates documents of earlier schemas on read (`Collection.upgrade`). */
  readonly hasUpgrades: boolean
  /** Returns the stored form under the current schema: `found.document` itself, if it needs no upgrade. */
  readonly upgrade: (found: Found) => Effect.Effect<Fields, DocumentDecodeError>
  readonly decode: (found: Found) => Effect.Effect<Found<D>, DocumentDecodeError>
  /** Like `decode`, but wraps the result in `Option.some`. */
  readonly decodeSome: (found: Found) => Effect.Effect<Option.Option<Found<D>>, DocumentDecodeError>
  /** Applies the schema's constructor to `input`, and encodes the result. */
  readonly encode: (input: object) => Effect.Effect<Document, InvalidDocument>
  /** Like `encode`, but `input` may lack an `_id`. The result then has none either, and is validated with `newId`. */
  readonly encodeNew: (input: object, newId?: string) => Effect.Effect<Fields, InvalidDocument>
  /** Validates a stored form against the schema. */
  readonly check: (document: Fields) => Effect.Effect<void, InvalidDocument>
}

export const make = <S extends DocumentSchema>(
  definition: Definition<S>
): DocumentCodec<S["Type"]> => ({
  collection: definition.collection,
  ...makeDecoders(definition),
  ...makeEncoders(definition.document)
})

const mayChangeInput = (ast: SchemaAST.AST) =>
  SchemaAST.toEncoded(ast) !== ast && isPassedThrough(ast)

const makeDecoders = <S extends DocumentSchema>(definition: Definition<S>) => {
  const { collection, document: schema, upgrades = [] } = definition
  // An attempt that fails must leave the document as it is, for the upgrades.
  const decodeDocument =
    upgrades.length > 0 && mayChangeInput(schema.ast)
      ? (document: Fields) => decodeCopy(schema, document)
      : Schema.decodeUnknownEffect(unshared(schema))

  /** If the document does not fit the current schema, runs the upgrades that it needs and decodes it again. */
  const upgradeAndDecode = Effect.fnUntraced(function* ({ document, rev }: Found) {
    const fail = (issue: string) =>
      new DocumentDecodeError({ collection, id: String(document["_id"]), version: rev, issue })
    let stored = document
    let decoded = yield* Effect.result(decodeCopy(schema, stored))
    if (decoded._tag === "Failure")
      stored = yield* Effect.catchDefect(
        chainOf(definition).upgrade(definition, stored),
        (defect) => fail(`${upgradeFailed}: ${String(defect)}`)
      )
    if (stored !== document) decoded = yield* Effect.result(decodeCopy(schema, stored))
    if (decoded._tag === "Success") return { stored, value: decoded.success }
    return yield* fail(decoded.failure.message)
  })

  const upgrade = (found: Found) => Effect.map(upgradeAndDecode(found), ({ stored }) => stored)

  const decode = (found: Found): Effect.Effect<Found<S["Type"]>, DocumentDecodeError> => {
    const { document, rev } = found
    const decoded = decodeDocument(document)
    // Fast path: without asynchronous transformations, the returned effect is already an `Exit`.
    return Exit.isExit(decoded) && Exit.isSuccess(decoded)
      ? Exit.succeed({ document: decoded.value as S["Type"], rev })
      : Effect.map(upgradeAndDecode(found), ({ value }) => ({ document: value, rev }))
  }

  const decodeSome = (
    found: Found
  ): Effect.Effect<Option.Option<Found<S["Type"]>>, DocumentDecodeError> => {
    const decoded = decode(found)
    return Exit.isExit(decoded) && Exit.isSuccess(decoded)
      ? Exit.succeed(Option.some(decoded.value as Found<S["Type"]>))
      : Effect.asSome(decoded)
  }

  const check = (document: Fields) =>
    Effect.mapError(decodeCopy(schema, document), ({ issue }) => toInvalidDocument(issue))

  return { decode, decodeSome, upgrade, hasUpgrades: upgrades.length > 0, check }
}

const makeEncoders = (schema: DocumentSchema) => {
  const encodeDocument = Schema.encodeUnknownEffect(schema)

  /** Returns `undefined` if the schema is asynchronous, fails or transforms `_id`. */
  const tryEncodeFast = (input: object): Document | undefined => {
    const constructed = schema.makeEffect(input as never)
    if (!Exit.isExit(constructed) || Exit.isFailure(constructed)) return undefined
    const encoded = encodeDocument(constructed.value)
    if (!Exit.isExit(encoded) || Exit.isFailure(encoded)) return undefined
    const { _id } = encoded.value as Fields
    return _id === (constructed.value as Fields)["_id"] ? (encoded.value as Document) : undefined
  }
  const encode = (input: object): Effect.Effect<Document, InvalidDocument> =>
    Effect.suspend(() => {
      const encoded = tryEncodeFast(input)
      const encoding = encoded === undefined ? encodeSlowly(input) : Exit.succeed(encoded)
      // The constructor omits an optional field that has only a decoding default (DB82).
      return hasDecodingDefaultInside(schema.ast)
        ? Effect.flatMapEager(encoding, (document) => complete(schema.ast, document, false))
        : encoding
    })
  const encodeSlowly = Effect.fnUntraced(function* (input: object) {
    // The constructor applies defaults, and creates the instance if the schema is a class.
    const constructed = yield* Effect.mapError(schema.makeEffect(input as never), toInvalidDocument)
    const encoded = yield* Effect.mapError(encodeDocument(constructed), ({ issue }) =>
      toInvalidDocument(issue)
    )
    if (encoded["_id"] !== constructed["_id"])
      return yield* new InvalidDocument({ path: "_id", issue: "the schema must not transform _id" })
    return encoded as Document
  })

  const encodeNew = (
    input: object,
    newId = placeholderId
  ): Effect.Effect<Fields, InvalidDocument> =>
    Predicate.hasProperty(input, "_id") && input["_id"] !== undefined
      ? encode(input)
      : Effect.map(encode({ ...input, _id: newId }), ({ _id, ...fields }) => fields)

  return { encode, encodeNew }
}

/** Converts the first schema issue to an error. Its path starts with `prefix`. */
export const toInvalidDocument = (issue: SchemaIssue.Issue, prefix = ""): InvalidDocument => {
  const [first] = formatIssue(issue).issues
  return new InvalidDocument({
    path: (first?.path ?? []).reduce(appendToPath, prefix),
    issue: first?.message ?? "it does not fit the schema"
  })
}

const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1()

const appendToPath = (
  path: string,
  segment: PropertyKey | { readonly key: PropertyKey }
): string => {
  const key = typeof segment === "object" ? segment.key : segment
  if (typeof key === "number") return `${path}[${key}]`
  return path === "" ? String(key) : `${path}.${String(key)}`
}
