/** What a stage of the data path (`stages.ts`) can do, and what a query or a mutation offers to it. */
import type * as Effect from "effect/Effect"
import type { Draft } from "@distri/store/apply/Draft"
import type { Read } from "@distri/store/command/Command"
import type { Stored } from "@distri/store/state/State"
import type { Any } from "../../database/collection/Collection.ts"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import type { Permit, VisibleIn } from "../access/permit.ts"
import type { Rules } from "../access/rules.ts"
import type { Reading } from "../corrections/reads.ts"
import type { DbRead } from "../DbRead.ts"
import type { DbError, DbOperation } from "../DbWrite.ts"
import type { Returned } from "../dbWrites.ts"
import type { Sent } from "../files/attach.ts"
import type { Answer, ReadRequest } from "../ReadRequest.ts"
import type { Applied } from "../references/checks.ts"
import type { Uncounted } from "../stored/uncounted.ts"

export interface WriteRequest {
  readonly definition: Any
  readonly operation: DbOperation
  /** Present if a rule limits the writer. */
  readonly permit?: Permit | undefined
  readonly visibleIn?: VisibleIn | undefined
  /** Whether it only stores what reads show already. Such a write needs no `check`. */
  readonly isCorrection?: boolean
  readonly hasFiles?: boolean
}

/** A write that has been applied to `draft`, a copy of the mutation's. */
export interface AppliedWrite extends WriteRequest, Applied {
  readonly draft: Draft
}

export type Writing = Effect.Effect<Returned, DbError>

/** The end of the path for reads. It records them for a live query or a commit. */
export interface Reader extends Reading {
  /** Reads the documents as they are stored. */
  readonly stored: DbRead["Service"]
}

/** The end of the path for writes. The commit validates what these members read. */
export interface Writer extends Reader {
  /** See `perAttempt.ts`. */
  states: Map<unknown, unknown> | undefined
  /** A stage may set it. It runs once the handler has succeeded. */
  finalCheck?: Effect.Effect<void>
  /** Absent unless a caller has sent a payload. */
  readonly sent: Sent | undefined
  readonly newId: Effect.Effect<string>
  readonly uncounted: (collection: string) => Uncounted
  /** Notes that the commit will contain this document whole, to bring it up to date. */
  readonly onCorrection: (definition: Any, stored: Stored) => void
  readonly get: (collection: string, id: string) => Effect.Effect<Stored | undefined>
  /** If true, the commit already depends on that document. */
  readonly hasRead: (collection: string, id: string) => boolean
  readonly select: (definition: Any, read: Read) => Effect.Effect<ReadonlyArray<Stored>>
  /** Validates a write of the handler, and calls `send` with it when no other write is running. */
  readonly inTurn: (request: WriteRequest, send: (valid: WriteRequest) => Writing) => Writing
  /** Applies and records a write. The writes of a `follow` have no `hooks`. */
  readonly apply: (request: WriteRequest, hooks?: Hooks) => Writing
  /** Adds a missing collection to the draft. Returns a defect if it cannot be used. */
  readonly open: (definition: Any) => Effect.Effect<never> | undefined
  /** Ends the mutation, even if the handler catches the defect. */
  readonly abort: (error: unknown) => Effect.Effect<never>
}

/** One run of a handler. */
export interface Run {
  readonly host: FunctionHost
  readonly reader: Reader
  /** Only a mutation has one. */
  readonly writer: Writer | undefined
  readonly rules: Rules
}

export interface WritingRun extends Run {
  readonly writer: Writer
}

/** Returns undefined if it has nothing to do, which costs no step of the fiber. */
export type Hook<A> = (subject: A, run: WritingRun) => Effect.Effect<unknown, DbError> | undefined

export interface Hooks {
  /** Gets the matches of a write by filter, before that is applied. */
  readonly checkMatches: Hook<WriteRequest & { readonly matches: ReadonlyArray<Stored> }>
  /** If it fails, the copy is dropped, and the write has changed nothing. */
  readonly check: Hook<AppliedWrite>
  /** Runs once the copy is the mutation's draft, and cannot be interrupted. It may write more. */
  readonly follow: Hook<AppliedWrite>
}

export type SendRead = (request: ReadRequest, run: Run) => Effect.Effect<Answer>
export type SendWrite = (request: WriteRequest, run: WritingRun) => Writing

export interface Stage extends Partial<Hooks> {
  readonly appliesTo: (host: FunctionHost, definition: Any) => boolean
  /** Whether its `read` would pass on every request for this collection unchanged. */
  readonly ignoresReads?: (host: FunctionHost, definition: Any) => boolean
  readonly read?: (request: ReadRequest, run: Run, next: SendRead) => Effect.Effect<Answer>
  readonly write?: (request: WriteRequest, run: WritingRun, next: SendWrite) => Writing
  /** Gets each result that a mutation's handler gets, if a caller has sent it a payload. */
  readonly observe?: (result: unknown, run: WritingRun) => void
}
