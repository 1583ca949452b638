/**
 * Lists what each version of the command language adds to the one before: everything that a node of an
 * earlier version would reject or ignore. `Language.ts` says how to add a version.
 *
 * The rows describe stored commands and released nodes, so a released row never changes (WR13).
 */

/** @category models */
export interface Row {
  /**
   * The names that may appear at a place in an operation: the fields of an object, the tags of a union, or
   * literal values. A place is the operation's tag, followed by field names. Arrays are transparent.
   */
  readonly fields?: Readonly<Record<string, ReadonlyArray<string>>>
  /** The names in the parts that the schemas do not inspect. */
  readonly keywords?: Partial<Record<KeywordKind, ReadonlyArray<string>>>
}

/**
 * Filter operators, the operands of `$type`, the modifiers of two update operators, the kinds of index, and the
 * computed paths of a sort.
 *
 * @category models
 */
export type KeywordKind = "filter" | "$type" | "push" | "addToSet" | "index" | "sort"

const words = (text: string) => text.split(" ")

const indexFields = words("name keys unique")
const definitionFields = words("collection indexes expires documentsMax bytesMax")

const language1: Row = {
  fields: {
    CreateCollection: definitionFields,
    "CreateCollection.indexes": indexFields,
    DeleteCollection: words("collection"),
    CreateIndex: words("collection index"),
    "CreateIndex.index": indexFields,
    DeleteIndex: words("collection index"),
    AddDocument: words("collection document newId"),
    UpdateDocument: words("collection id replace set unset inc upsert ifRev"),
    DeleteDocument: words("collection id ifRev"),
    DeleteDocuments: words("collection filter limit"),
    Batch: words("operations"),
    "Batch.operations": [
      ...words("CreateCollection DeleteCollection CreateIndex DeleteIndex"),
      ...words("AddDocument UpdateDocument DeleteDocument DeleteDocuments")
    ],
    OpenSession: words("session owner"),
    ExpireSessions: words("sessionsBefore keysBefore"),
    ExpireDocuments: [],
    SetLanguage: words("language")
  },
  keywords: {
    filter: [
      ...words("$and $or $nor $not $elemMatch"),
      ...words("$eq $ne $in $nin $gt $gte $lt $lte $prefix $all $size $exists $type")
    ],
    $type: words("null number string object array bytes boolean date")
  }
}

const updateFields2 = [
  ...words("mul min max rename currentDate setOnInsert push addToSet pull pop"),
  ...words("returning constraints previewed")
]
const constraintFields = words("filter path issue")
const directions = words("1 -1")

const language2: Row = {
  fields: {
    AlterCollection: definitionFields,
    "AlterCollection.indexes": indexFields,
    UpdateDocument: ["if", ...updateFields2],
    "UpdateDocument.returning": words("before after"),
    "UpdateDocument.constraints": constraintFields,
    UpdateDocuments: [
      ...words("collection filter sort limit due cursor newId replace set unset inc upsert"),
      ...updateFields2
    ],
    "UpdateDocuments.sort": directions,
    "UpdateDocuments.returning": words("before after"),
    "UpdateDocuments.constraints": constraintFields,
    DeleteDocument: words("if returning"),
    "DeleteDocument.returning": words("before"),
    DeleteDocuments: words("sort due returning"),
    "DeleteDocuments.sort": directions,
    "DeleteDocuments.returning": words("before"),
    Batch: words("reads previewed"),
    "Batch.operations": words("UpdateDocuments AlterCollection"),
    "Batch.reads": words("collection filter sort limit due cursor count position hash"),
    "Batch.reads.sort": directions
  },
  keywords: {
    filter: words("$contains $startsWith"),
    push: words("$each $position $sort $slice"),
    addToSet: words("$each"),
    index: words("$folded $suffixes")
  }
}

/** It also raises the limits of `$in` and `$nin`, which have no name: see `Language.newFeatureOf`. */
const language3: Row = {
  fields: {
    CreateIndex: words("background"),
    "CreateIndex.background": words("true"),
    AlterCollection: words("background"),
    "AlterCollection.background": words("true"),
    ContinueBuild: words("collection limit"),
    AbortBuild: words("collection build issue"),
    CommitMutations: words("mutations"),
    "CommitMutations.mutations": words("key seq fingerprint batch outcome"),
    "CommitMutations.mutations.batch": words("Batch")
  }
}

/**
 * Once it is enabled, documents may also share an empty list under a unique index, which has no name: see
 * `apply/uniqueness.ts`.
 */
const language4: Row = {
  fields: {
    "CommitMutations.mutations": words("large"),
    "CommitMutations.mutations.large": words("true")
  },
  keywords: {
    filter: words("$search $folded"),
    index: words("$words $sparse"),
    sort: words("$folded $score")
  }
}

const language5: Row = { keywords: { filter: words("$near"), index: words("$vector") } }

const language6: Row = { fields: { ExpireKeys: words("names indexMax") } }

/** The row of language `n` is at index `n - 1`. @category configuration */
export const rows: ReadonlyArray<Row> = [
  language1,
  language2,
  language3,
  language4,
  language5,
  language6
]

/**
 * The fields around the operation, which are the same in all languages: a command's language follows from
 * its operation alone.
 *
 * @category configuration
 */
export const envelope = {
  Command: words("language sender operation"),
  Session: words("session seq ack"),
  Key: words("owner key fingerprint"),
  System: []
}
