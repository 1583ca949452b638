/**
 * The database inside a query or a mutation.
 *
 * ```ts
 * const issue = yield* db(Issues).get(id)
 * yield* db(Issues).update(id, { set: { open: false } })
 * ```
 *
 * A read requires `DbRead`, and a write `DbWrite`. So a function needs no parameter for the transaction, and a
 * query that calls a function that writes does not compile.
 *
 * A method fails only for a reason that the data or the caller gives, and then changes nothing. The handler
 * may catch that error and go on. All else is a defect, such as a document that does not fit its schema.
 */
import { memoize } from "effect/Function"
import * as Record from "effect/Record"
import * as SchemaJITCompiler from "effect/schema/SchemaJITCompiler"
import * as SchemaAST from "effect/SchemaAST"
import type { Any, Collection, DocumentSchema } from "@distri/database/collection/schema/Definition"
import type { WithReferences } from "@distri/database/collection/Collection"
import type { CollectionClient } from "@distri/database/collection/CollectionClient"
import * as DocumentCodec from "@distri/database/collection/schema/documentCodec"
import { refusingTextOrder } from "@distri/database/collection/schema/textOrder"
import { checkingVectors } from "@distri/database/collection/schema/vectorFields"
import * as Options from "@distri/rpc/base/Options"
import { unshared } from "@distri/rpc/codec/values/unshared"
import { type DbReads, makeReads } from "./DbRead.ts"
import type { DbWrites } from "./DbWrite.ts"
import { declaresFiles } from "./declaresFiles.ts"
import { makeWrites } from "./dbWrites.ts"
import { witnessed, witnessedWrite } from "./witness.ts"

/** @category models */
export interface DbCollection<S extends DocumentSchema, Missing = never>
  extends DbReads<S>, DbWrites<S, Missing> {}

const live = "follow the query with client.live"
const ofClient = "call it on client.collection, outside of any handler"
/** What a collection of a client has besides, and what takes its place. */
const instead: Record<
  Exclude<keyof CollectionClient<DocumentSchema>, keyof DbCollection<DocumentSchema>>,
  string
> = {
  read: "use page",
  stream: "use find, or page with its cursor",
  watch: live,
  live,
  operations: "all writes of a mutation commit together",
  create: "the first write creates the collection",
  alter: ofClient,
  migrate: `an App migrates by itself; or run "distri migrate"`,
  drop: ofClient,
  explain: ofClient
}

/** The prototype of each collection. */
const refusals = Object.entries(instead).reduce((refusing, [name, cure]) => {
  const get = () => {
    throw new TypeError(`db has no ${name}; ${cure}`)
  }
  return Object.defineProperty(refusing, name, { get })
}, {})

/** A collection, as the running query or mutation sees it. @category constructors */
export const db: <S extends DocumentSchema, Missing = never>(
  collection: Collection<string, S> & WithReferences<Missing>
) => DbCollection<S, Missing> = ((definition: Any, options?: unknown) => {
  checkOptions(options)
  return make(definition)
}) as never

const checkOptions = Options.checker<{}>("db", {})

const make = memoize((definition: Any): DbCollection<DocumentSchema> => {
  declaresFiles(definition)
  // A join decodes many documents, and generated code does so several times as fast.
  const { ast } = definition.document
  for (const side of [
    unshared(definition.document).ast,
    SchemaAST.flip(ast),
    SchemaAST.toType(ast)
  ])
    SchemaJITCompiler.enable(side)
  const codec = DocumentCodec.make(definition)
  const writes = makeWrites(definition, codec)
  const methods = checkingVectors(definition, { ...makeReads(definition, codec), ...writes })
  const shown = Record.map(refusingTextOrder(definition, methods), (method, key) => {
    const name = `db(${definition.collection}).${key}`
    const call = witnessed("db", name, method)
    return key in writes ? witnessedWrite(name, call) : call
  })
  return Object.assign(Object.create(refusals), shown)
})
