/**
 * Encodes and decodes a whole state, for backups and for nodes too far behind to catch up from the log.
 *
 * A snapshot is a sequence of chunks (`Chunks`), each a list of records (`Records`) in `Packed` encoding. The
 * first chunk holds the header. The last holds the footer, with the SHA-256 of all earlier content and the
 * state's digest (a hash; see `state/Digest.ts`). If data is corrupt, missing or extra, the decoder refuses
 * the whole snapshot.
 *
 * This is a stored and wire format. Equal states with equal headers encode to equal bytes.
 */
import * as Schema from "effect/Schema"
import * as Language from "../command/Language.ts"
import { digestWith, type ResultTotals, resultTotals } from "../state/Digest.ts"
import type { State } from "../state/State.ts"
import { equals } from "../value/Compare.ts"
import * as Packed from "../value/Packed.ts"
import * as Sha256 from "../value/Sha256.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Chunks from "./Chunks.ts"
import type { IndexCache } from "./IndexCache.ts"
import * as Records from "./Records.ts"
import { type HeaderFields, makeStateBuilder, type StateBuilder } from "./StateBuilder.ts"
import * as Summary from "./Summary.ts"

export type { Header } from "./Records.ts"

/** `where` identifies the invalid chunk. @category models */
export interface SnapshotRefused {
  readonly _tag: "SnapshotRefused"
  readonly where: string
  readonly issue: string
}

/** The `issue` of a snapshot whose bytes are intact, and whose state was damaged when it was written. */
export const digestDiffers = "the digest of the state differs"

/** @category models */
export interface Loaded {
  readonly _tag: "State"
  readonly state: State
  readonly header: Records.Header
}

/** A snapshot that was verified, and not kept. @category models */
export interface Verified extends Summary.Summary {
  readonly _tag: "Verified"
  readonly header: Records.Header
  /** From the footer. It was computed again if the summary `isComplete`. */
  readonly digest: string
}

/** @category models */
export interface Decoder<A = Loaded> {
  /**
   * Consumes the next bytes, which may be split anywhere. Takes about one second per 30 MB. After a
   * refusal, every call returns that refusal.
   */
  readonly push: (bytes: Uint8Array) => SnapshotRefused | undefined
  /** Like `push`, but can pause, for example while building indexes. Finish the work before the next push. */
  readonly pushInSteps: (bytes: Uint8Array) => Work.Work<SnapshotRefused | undefined>
  /** Where the chunk begins that is being decoded. */
  readonly offset: () => number
  /** Returns the state if exactly one complete snapshot was pushed. */
  readonly finish: () => A | SnapshotRefused
}

/**
 * Yields one chunk at a time, so that the caller can run other work in between. `state` is immutable, so
 * entries can be applied meanwhile.
 *
 * @category encoding
 */
export function* encode(
  state: State,
  header: Records.Header,
  makeHash: () => Sha256.Sha256 = Sha256.make
): Generator<Uint8Array, void> {
  const encoder = makeEncoder(makeHash)
  yield encoder.begin(state, header)
  for (const record of Records.contents(state)) {
    const chunk = encoder.add(record)
    if (chunk !== undefined) yield chunk
  }
  yield* encoder.end(state)
}

/** Encodes records that do not come from a state in memory. Each function returns what is ready. @category encoding */
export const makeEncoder = (makeHash: () => Sha256.Sha256 = Sha256.make) => {
  const hash = makeHash()
  const encodeAndHash = (records: ReadonlyArray<Value>) => {
    // The headroom is for the chunk's own header, which is not hashed.
    const bytes = Packed.encodeWithHeadroom(records, Chunks.headerBytes)
    hash.update(bytes.subarray(Chunks.headerBytes))
    return Chunks.writeHeader(bytes)
  }
  const pending: Array<Value> = []
  let pendingBytes = 0
  return {
    begin: (state: State, header: Records.Header) => encodeAndHash([Records.header(header, state)]),
    add: ({ bytes, record }: Records.SizedRecord): Uint8Array | undefined => {
      pending.push(record)
      pendingBytes += bytes
      if (pendingBytes < Chunks.chunkBytes) return undefined
      pendingBytes = 0
      return encodeAndHash(pending.splice(0))
    },
    *end(state: State, results?: ResultTotals): Generator<Uint8Array, void> {
      if (pending.length > 0) yield encodeAndHash(pending)
      const footer = Records.footer(state, hash.digest(), results)
      yield Chunks.writeHeader(Packed.encodeWithHeadroom([footer], Chunks.headerBytes))
    }
  }
}

/**
 * `footprint` is about the heap that the bytes so far will take. The indexes in `cache` are not built again.
 *
 * @category decoding
 */
export const makeDecoder = (
  makeHash: () => Sha256.Sha256 = Sha256.make,
  cache?: IndexCache
): Decoder & Pick<StateBuilder, "footprint" | "indexing"> => {
  let builder: StateBuilder | undefined
  const begin = (fields: HeaderFields): Builder<Built> => {
    const { add, finish } = (builder = makeStateBuilder(fields, cache))
    return {
      add,
      *finish() {
        const state = yield* finish()
        if (typeof state === "string") return state
        return { state, results: yield* Work.wait(resultTotals(state)), isComplete: true }
      }
    }
  }
  const decoder = decoderOf(makeHash(), begin, ({ state }, header): Loaded => {
    return { _tag: "State", state, header }
  })
  return {
    ...decoder,
    footprint: () => builder?.footprint() ?? 0,
    indexing: () => builder?.indexing()
  }
}

/** Like `makeDecoder`, but keeps no documents, and so needs little memory. @category decoding */
export const makeVerifier = (
  makeHash: () => Sha256.Sha256 = Sha256.make,
  visitor: Summary.Visitor = {}
): Decoder<Verified> =>
  decoderOf(
    makeHash(),
    (fields) => Summary.makeBuilder(fields, visitor),
    (summary, header, digest) => ({ _tag: "Verified", ...summary, header, digest })
  )

/** The version and log time of a snapshot, from its first bytes. Undefined if they have no valid header. @internal */
export const headerOf = (start: Uint8Array): HeaderFields | undefined => {
  let found: HeaderFields | undefined
  const begin = (fields: HeaderFields) => Summary.makeBuilder((found = fields), {})
  decoderOf(Sha256.make(), begin, () => {}).push(start)
  return found
}

type Built = Omit<Summary.Summary, "keysSum">

interface Builder<B> extends Pick<StateBuilder, "add"> {
  readonly finish: () => Work.Steps<B | string>
}

type Begin<B> = (fields: HeaderFields) => Builder<B>
type End<B, A> = (built: B, header: Records.Header, digest: string) => A

const decoderOf = <B extends Built, A>(
  hash: Sha256.Sha256,
  begin: Begin<B>,
  end: End<B, A>
): Decoder<A> => {
  const contentDecoder = makeContentDecoder(hash, begin, end)
  const reader = Chunks.makeReader(contentDecoder.decodeChunk)
  let refused: SnapshotRefused | undefined
  const refuse = (issue: string): SnapshotRefused =>
    (refused = { _tag: "SnapshotRefused", where: reader.where(), issue })
  const pushInSteps: Decoder["pushInSteps"] = (bytes) =>
    refused ??
    Work.andThen(reader.push(bytes), (issue) => (issue === undefined ? undefined : refuse(issue)))
  return {
    push: (bytes) => Work.finish(pushInSteps(bytes)),
    pushInSteps,
    offset: reader.offset,
    finish: () => {
      if (refused !== undefined) return refused
      const loaded = contentDecoder.loaded()
      if (loaded === undefined) return refuse("the snapshot ends before its footer")
      return reader.isAtBoundary() ? loaded : refuse("unexpected data after the footer")
    }
  }
}

interface Loading<B> {
  readonly header: Records.Header
  readonly builder: Builder<B>
}

/** Decodes the content of each chunk. `decodeChunk` returns an error message for invalid content. */
const makeContentDecoder = <B extends Built, A>(
  hash: Sha256.Sha256,
  begin: Begin<B>,
  end: End<B, A>
) => {
  /** Undefined until the header has been read. */
  let loading: Loading<B> | undefined
  let loaded: A | undefined

  function* verifyAndFinish(
    footer: Value,
    { builder, header }: Loading<B>
  ): Work.Steps<string | undefined> {
    const decoded = decodeFooter(footer)
    if (decoded._tag === "Failure") return decoded.failure.message
    const [, { sha256: expectedHash, digest: expectedDigest, ...expectedCounts }] = decoded.success
    if (!equals(hash.digest(), expectedHash)) return "the SHA-256 differs"
    const built = yield* builder.finish()
    if (typeof built === "string") return built
    const { isComplete, results, state } = built
    if (!equals(Records.counts(state, results), expectedCounts)) return "the counts differ"
    if (isComplete && digestWith(state, results) !== expectedDigest) return digestDiffers
    loaded = end(built, header, expectedDigest)
    return
  }

  const decodeChunk = Work.fn(function* (content: Uint8Array): Work.Steps<string | undefined> {
    if (loaded !== undefined) return "unexpected data after the footer"
    Work.spend(content.length)
    const decoded = yield* Work.wait(Packed.decode(content))
    if (decoded._tag === "Issue") return `${decoded.path} ${decoded.issue}`
    const records = decoded.value
    if (!Array.isArray(records)) return "the chunk is not a list of records"
    if (loading !== undefined && isFooter(records))
      return yield* verifyAndFinish(records[0], loading)
    hash.update(content)
    if (loading === undefined) {
      const loadingOrIssue = startLoading(records, begin)
      if (typeof loadingOrIssue === "string") return loadingOrIssue
      loading = loadingOrIssue
      return
    }
    for (const record of records) {
      const added = loading.builder.add(record)
      // `isReady` saves a generator per record.
      const issue = Work.isReady(added) ? added : yield* Work.wait(added)
      if (issue !== undefined) return issue
    }
    return
  })

  return { decodeChunk, loaded: () => loaded }
}

const isFooter = (records: ReadonlyArray<Value>) => {
  const [first] = records
  return records.length === 1 && Array.isArray(first) && first[0] === "end"
}

/** Checks the records of the first chunk, which must be the header alone. */
const startLoading = <B>(records: ReadonlyArray<Value>, begin: Begin<B>): Loading<B> | string => {
  const decoded = decodeHeader(records[0])
  if (decoded._tag === "Failure" || records.length !== 1)
    return "missing or malformed snapshot header"
  const [, format, { cluster, index, language: languageVersion, members, term, time }] =
    decoded.success
  if (format !== Records.format)
    return `a snapshot of format ${format}; this release reads ${Records.format}`
  if (languageVersion < 1 || languageVersion > Language.latest)
    return `a snapshot of language ${languageVersion}; this release knows up to ${Language.latest}`
  const builder = begin({ index, time, language: languageVersion })
  return { header: { cluster, term, members }, builder }
}

const decodeHeader = Schema.decodeUnknownResult(Records.HeaderRecord)
const decodeFooter = Schema.decodeUnknownResult(Records.FooterRecord)
