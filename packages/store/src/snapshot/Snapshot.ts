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
import { digest } from "../state/Digest.ts"
import type { State } from "../state/State.ts"
import { equals } from "../value/Compare.ts"
import * as Packed from "../value/Packed.ts"
import * as Sha256 from "../value/Sha256.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Chunks from "./Chunks.ts"
import * as Records from "./Records.ts"
import { makeStateBuilder, type StateBuilder } from "./StateBuilder.ts"

export type { Header } from "./Records.ts"

/** `where` identifies the invalid chunk. @category models */
export interface SnapshotRefused {
  readonly _tag: "SnapshotRefused"
  readonly where: string
  readonly issue: string
}

/** @category models */
export interface Loaded {
  readonly _tag: "State"
  readonly state: State
  readonly header: Records.Header
}

/** @category models */
export interface Decoder {
  /**
   * Consumes the next bytes, which may be split anywhere. Takes about one second per 30 MB. After a
   * refusal, every call returns that refusal.
   */
  readonly push: (bytes: Uint8Array) => SnapshotRefused | undefined
  /** Like `push`, but can pause, for example while building indexes. Finish the work before the next push. */
  readonly pushInSteps: (bytes: Uint8Array) => Work.Work<SnapshotRefused | undefined>
  /** Returns the state if exactly one complete snapshot was pushed. */
  readonly finish: () => Loaded | SnapshotRefused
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
  const hash = makeHash()
  const encodeAndHash = (records: ReadonlyArray<Value>) => {
    // The headroom is for the chunk's own header, which is not hashed.
    const bytes = Packed.encodeWithHeadroom(records, Chunks.headerBytes)
    hash.update(bytes.subarray(Chunks.headerBytes))
    return Chunks.writeHeader(bytes)
  }
  yield encodeAndHash([Records.header(header, state)])
  let records: Array<Value> = []
  let pendingBytes = 0
  for (const { record, bytes } of Records.contents(state)) {
    records.push(record)
    pendingBytes += bytes
    if (pendingBytes < Chunks.chunkBytes) continue
    yield encodeAndHash(records)
    records = []
    pendingBytes = 0
  }
  if (records.length > 0) yield encodeAndHash(records)
  yield Chunks.writeHeader(
    Packed.encodeWithHeadroom([Records.footer(state, hash.digest())], Chunks.headerBytes)
  )
}

/** @category decoding */
export const makeDecoder = (makeHash: () => Sha256.Sha256 = Sha256.make): Decoder => {
  const contentDecoder = makeContentDecoder(makeHash())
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
    finish: () => {
      if (refused !== undefined) return refused
      const loaded = contentDecoder.loaded()
      if (loaded === undefined) return refuse("the snapshot ends before its footer")
      return reader.isAtBoundary() ? loaded : refuse("unexpected data after the footer")
    }
  }
}

interface Loading {
  readonly header: Records.Header
  readonly builder: StateBuilder
}

/** Decodes the content of each chunk. `decodeChunk` returns an error message for invalid content. */
const makeContentDecoder = (hash: Sha256.Sha256) => {
  /** Undefined until the header has been read. */
  let loading: Loading | undefined
  let loaded: Loaded | undefined

  function* verifyAndFinish(
    footer: Value,
    { builder, header }: Loading
  ): Work.Steps<string | undefined> {
    const decoded = decodeFooter(footer)
    if (decoded._tag === "Failure") return decoded.failure.message
    const [, { sha256: expectedHash, digest: expectedDigest, ...expectedCounts }] = decoded.success
    if (!equals(hash.digest(), expectedHash)) return "the SHA-256 differs"
    const state = yield* builder.finish()
    if (typeof state === "string") return state
    if (!equals(Records.counts(state), expectedCounts)) return "the counts differ"
    if (digest(state) !== expectedDigest) return "the digest of the state differs"
    loaded = { _tag: "State", state, header }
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
      const loadingOrIssue = startLoading(records)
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
const startLoading = (records: ReadonlyArray<Value>): Loading | string => {
  const decoded = decodeHeader(records[0])
  if (decoded._tag === "Failure" || records.length !== 1)
    return "missing or malformed snapshot header"
  const [, format, { cluster, index, language: languageVersion, members, term, time }] =
    decoded.success
  if (format !== Records.format)
    return `a snapshot of format ${format}; this release reads ${Records.format}`
  if (languageVersion < 1 || languageVersion > Language.latest)
    return `a snapshot of language ${languageVersion}; this release knows up to ${Language.latest}`
  const builder = makeStateBuilder({ index, time, language: languageVersion })
  return { header: { cluster, term, members }, builder }
}

const decodeHeader = Schema.decodeUnknownResult(Records.HeaderRecord)
const decodeFooter = Schema.decodeUnknownResult(Records.FooterRecord)
